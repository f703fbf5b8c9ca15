// Package state is the state of the cluster in memory and the committer, through which every change of it passes.
//
// Readers take a [View], an immutable snapshot. A change is a [Mutation]: a function that reads a View and fills in
// [Writes]. The [Committer] runs mutations one after the other, stores many of them in one database transaction, and
// only then shows them to readers. Package registry has the rules: it decides what a mutation writes.
//
// Each kind of object has a file, such as image.go, with a description of the kind and its methods of View and Writes.
// kind.go has what is the same for all of them: writing, deleting, loading and saving objects, and the change log.
//
// [UsersOf] answers who needs a volume, an image, a secret or a file. user_index.go says what each kind of object uses.
//
// The users of volumes, images, secrets and files are a derived index. Stored reference counts would need a migration,
// and could drift.
package state

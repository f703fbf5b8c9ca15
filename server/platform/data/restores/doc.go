// Package restores brings data back: it restores and imports volumes, and recovers apps, projects, persistent instances
// and the whole cluster from their backups. Package backups runs its jobs.
//
// # The problem
//
// A backup is older than the data that it replaces, so every restore gives up some writes. The server also cannot tell
// a dead node from one that is only cut off. Such a node may still serve visitors, or return an hour later with newer
// data than the backup. A hasty recovery would then lose that data, or leave two databases that both accept writes.
//
// # The rules
//
// The package recovers nothing unless a person asks. Even then it refuses to give up a node that still serves, unless
// the person confirms that too. See still_serving.go.
//
// A volume that it replaces is renamed and kept, so a mistaken restore loses nothing. The download comes first, under a
// temporary name. A restore in place stops the apps only after the download, and starts them again however its job
// ends.
//
// Each way to recover only selects workloads. The planner in recovery.go applies the same rules to all of them. A
// recovery begins for the whole workload or not at all, and volumes that were backed up together return together, so
// that their data is from one moment. A volume without a backup starts empty only if the request allows that.
//
// The recovery of the cluster uses only a part of the planner. It restores the volumes that no node of the cluster has,
// without asking whether their apps fit, because the data comes first. It probes no node, and its jobs are not
// withdrawn.
//
// If the lost node returns with its data before the download is in place, the recovery is withdrawn, because the node's
// data is newer. That does not apply if the person has chosen a backup, or if the recovery continues a restore, a move
// or an undo that a person has requested.
//
// A backup may be older than the last migration. A recovery from the newest backups therefore runs the newer one-shots
// again, which is safe because each update repeats them too. For other migrations, such as a beforeDeploy, it warns.
//
// # Terms
//
//   - A restore gives a volume the data of a backup, and an import gives it that of a tar file. Both refuse a volume
//     that is in use. The exception is a restore in place, which stops the users of the volume itself.
//   - A recovery gives up what was lost, and restores its volumes on a healthy node. A volume is lost if it should
//     exist and no HEALTHY node has it.
//   - A way to recover is one of the entry points: for an app, a project, a persistent instance, a node or the cluster.
//   - A workload is what a way has selected: apps and cron jobs of one project, or a persistent instance. Its sharers
//     are further instances that share a volume with that instance, and are recovered in the same job.
//   - A loss is the part of a workload that needs one node, with the volumes to replace. A placement is a loss with its
//     new node.
//   - A part is one project or instance in the recovery of a node. An obstacle is the reason why a part cannot be
//     recovered, and does not hold the other parts back.
//   - An abandoned replica has been given up by a recovery, although it may still run on its node.
//   - A provisional job is one that is withdrawn if its volumes return.
//   - A staged restore waits after its download, until its caller puts the volume in place. That step is the switch. An
//     undo of an update uses staged restores.
//   - A moment is the time of a backup. Volumes that were backed up together have the same one.
//   - A one-shot is an app whose completion another app waits for, such as a migration.
//   - A clone is a new persistent instance that starts from a fresh backup of another. A refresh gives an existing
//     instance the backup of another volume.
//
// # Example
//
// The project shop has its database on node a. The last backup is from 03:00.
//
//	09:00  node a falls silent                shop is down, and waits for the node
//	09:10  a person recovers the project      no probe reaches node a, so its replicas are abandoned
//	09:10  the planner chooses node b         a provisional job downloads the backup of 03:00
//	09:15  the download is complete           the volume gets its name, and shop starts on node b
//	12:00  node a returns                     it stops the old replicas, and keeps its volume under another name
//
// If node a had returned at 09:12, the job would have been withdrawn, and shop would have continued there with all its
// data.
//
// # Where to start
//
// volume.go has the plain restore, and in_place.go the one that stops apps. For a recovery, read workload.go,
// and then recovery.go. backup_choice.go and node_choice.go make the two choices of the planner,
// and returned.go withdraws a recovery. Package disaster drives the recovery of the cluster, through [Area.RecoverAll].
package restores

// Package data tests that the data directories and backups of each release can still be opened, and that nothing in
// them is lost. testdata/COMMIT holds the directories that the release wrote, and its own answers about their content,
// which the tests compare with. To read an answer, use zless on its file in testdata/COMMIT/said.
//
// record.sh writes a data set. It runs a small cluster of the release, packs the directories, and runs these same
// tests in the release's source tree with -record, which saves the answers. The tests can therefore use only names that
// the release exports.
package data

// Package backup reads and writes the backup format, and stores scheduled backups in a directory or an S3 bucket.
//
// A backup is a tar file, compressed with zstd, that ordinary tools can unpack. Its first entry is the manifest. Its
// last entry lists the SHA-256 of every other entry, for sha256sum -c. The file ends with a SHA-256 of everything
// before it. Read accepts a backup only if it is complete and unchanged.
//
// Memory use doesn't grow with the size of a backup, except for backups above 140 GiB in a bucket. An interrupted write
// leaves nothing that looks like a backup. Prune removes only backups of the same cluster, which it recognises by name.
//
// Scheduled backups share their large files through a Pool. Both can be encrypted with age.
//
// The package does NOT know the content of a database: package store does. The checksums reveal damage, not tampering:
// anyone with write access to a target can replace them too.
//
// A metadata service is asked for credentials only with credentials=instance-role. Outside a cloud, a neighbour could
// answer at that address.
package backup

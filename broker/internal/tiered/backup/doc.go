// Package backup keeps in the bucket what a restore needs besides the segments: the metadata tree, the log starts of
// tiered topics, and the topics that hold group offsets and schemas.
//
// A backup is an index and the parts that it names. A part never changes, and later backups share it for as long as its
// content is current. The controller makes the backups, and each leader stores the parts of its own partitions.
//
// # Guarantees
//
//   - The index is stored last, so a backup is complete or absent. Every object has a format version and a checksum.
//   - A backup's number is stored in the metadata tree before its index is. A broker that finds a higher number in the
//     bucket has old metadata, and neither stores nor deletes anything.
//   - A backup has no password, delegation token or login of a mirror link. It has the salted keys of SCRAM users.
//
// Locks: Service.storing lets a broker hold only one partition's records in memory at a time.
//
// Goroutines: one, from Start until Stop.
package backup

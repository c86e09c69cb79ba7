// Package committed reads the records of a log as a consumer would see them, without a Fetch.
//
// A [Reader] takes every message format and codec, and verifies checksums and the order of offsets. It reports
// damage to the log, which has it repaired. It never passes the high watermark and yields no transaction markers.
// Unless [ReadUncommitted] is asked for, it also stops at the last stable offset and hides aborted records. It
// allocates nothing per record, and holds no file between calls. Its memory is a window of 256 KiB or one batch,
// whichever is larger, and one decompressed record; a batch may inflate to 128 MiB.
//
// The caller checks leadership and rights, and decides after each batch whether to go on. [Wait] blocks until there is
// more to read.
//
// The package has no locks and starts no goroutines.
package committed

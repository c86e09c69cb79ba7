// Package bare is the least that a durable broker can be, as a baseline. What its servers cost is the price of the
// machine's sockets, processors and disk.
//
// [Server] is for small requests, with one partition in each. One thread reads the requests that have arrived, appends
// their batches to a file for each partition, makes them durable with one direct write, and responds. It checks no
// batch and never syncs those files.
//
// [Bulk] is for large requests. It decrypts them, checks each batch as gregor does, appends it to its partition's file,
// and responds when those files are synced. These steps overlap, also within a request. A large batch is written while
// it arrives, and checked afterwards. A broker cannot do that, because a slow sender would hold up the partition.
//
// Beside a broker that does not sync, they leave out the durable write and the syncs.
//
// Both keep no index and no state of producers. They serve only the Produce and Fetch requests of package raw, and a
// consumer needs batches of one size.
package bare

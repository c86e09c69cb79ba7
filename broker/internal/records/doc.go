// Package records is the area through which records enter and leave the broker, and so holds its hot path. See
// docs/design/requests.md.
//
// Start with the requests of every client:
//
//	produce     checks and appends records, and waits until they are committed
//	fetch       sends records from segment files to consumers and followers, and converts them for old consumers;
//	            its sessioncache has the fetch sessions
//	logoffsets  ListOffsets, OffsetForLeaderEpoch, DeleteRecords and DescribeProducers
//	leaderhint  names the current leader in their errors
//	workspace   bounds the memory of codecs over all connections
//	conversion  counts format conversions by client
//
// Share groups read through these (docs/design/share-groups.md):
//
//	sharefetch/sharepartition  the records that one group has in flight in one partition, without I/O
//	sharefetch/sharesession    share sessions and their epochs
//	sharefetch                 ShareFetch and ShareAcknowledge
//	sharefetch/deadletter      writes rejected and undeliverable records to the dead-letter topic
//	unfinished                 tells retention what groups still need, lists queues, and reports what is lost
//
// Delayed delivery is in these (docs/design/delivery.md):
//
//	delivery/duetime        when a record is due
//	delivery/timetable      which records go next, without I/O
//	delivery/deliverystate  the progress of each partition, in __gregor_delivery
//	delivery                the worker that delivers the records of one partition
//
// Package integration tests all of these in running brokers.
package records

// Package transfer prepares a planned change of leader, so that it loses no record that was acknowledged with acks=1.
//
// Such a record may be on the leader alone, and the next leader would make it truncate the record. [Prepare] therefore
// has the leader respond to acks=1 as it does to acks=all for the next few seconds, and waits until the high watermark
// has passed everything that was acknowledged before. Writes continue meanwhile. If the move does not happen, the
// leader returns to normal by itself, but not while it is behind the controller and so cannot know.
//
// Kafka's protocol has no request for this. A remote leader gets an OffsetForLeaderEpoch v4 with a tagged field of our
// own, and responds once it is prepared. Apache Kafka ignores the field and responds at once.
//
// The package has no locks and starts no goroutines.
package transfer

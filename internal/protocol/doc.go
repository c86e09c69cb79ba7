// Package protocol declares what gregor adds to Kafka's protocol, for the broker and the commands.
//
// A [Question] is a private request with JSON in both directions. Those that the commands send are here, one subject in
// each file, except for those of packages mirrorapi and registryapi. A question that only brokers ask each other is
// declared where it is answered. The file tags.go lists the tagged fields that extend Kafka's own requests.
//
// Commands and brokers of different releases talk to each other, so names, tags and JSON fields never change. A new
// field must be one that the other side can ignore; otherwise, add a question.
package protocol

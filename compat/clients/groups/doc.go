// Package groups proves consumer groups from outside: members of many clients, each a process of its own that can be killed, join, lose a member,
// survive the broker's kill -9 and resume; Kafka's kafka-consumer-groups administers them; Kafka's own tools and Burrow read __consumer_offsets.
//
// Static members return and are fenced, and cooperative rebalances revoke only the partitions that move. Java 4.4.0,
// librdkafka and franz-go go through the same kills with the consumer protocol and as share consumers. In a share group
// no record comes again after its acknowledgement, and exactly the rejected ones become dead letters.
//
// The clients are Java 0.9 to 4.4, franz-go, sarama, kafka-go, kafka-python, librdkafka, kafkajs and kcat; -client
// REGEXP selects some. A running group also moves to the consumer protocol and back.
package groups

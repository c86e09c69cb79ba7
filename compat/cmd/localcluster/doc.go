// Command localcluster is "make cluster": it runs several brokers on loopback until Ctrl-C, for people who want to try
// replication on one machine. Each is a process of its own that can be killed and started again. They keep their
// metadata in the built-in quorum or, on request, in a ZooKeeper that this program runs too.
package main

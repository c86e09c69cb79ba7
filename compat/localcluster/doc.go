// Command localcluster is "make cluster": it runs ZooKeeper and several brokers on loopback until Ctrl-C, for people
// who want to try replication on one machine. Each is a process of its own that can be killed and started again.
package main

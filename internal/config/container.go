package config

// AdvertiseLocalhost lets one listener serve both the host of a container and the containers beside it.
var AdvertiseLocalhost = BrokerKey[bool]{
	name: "gregor.advertise.localhost", def: "false",
	access: Unrelated(),
	doc: "Advertise localhost to clients that come through a container's published port, unless advertised.listeners " +
		"is set. --kafka-env turns it on for a single broker with the default listener, outside Kubernetes."}

// DiskCapacity is for a volume that is a part of a larger file system, such as an emptyDir.
var DiskCapacity = BrokerKey[int64]{
	name: "gregor.disk.capacity.bytes", def: "0", rule: atLeast(0),
	access: Unrelated(),
	doc: "Treat each log directory as a disk of this size, if its file system is larger. The broker then adds up the " +
		"sizes of its files. 0 is off."}

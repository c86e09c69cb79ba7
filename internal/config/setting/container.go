package setting

// AdvertiseLocalhost lets one listener serve both the host of a container and the containers beside it.
var AdvertiseLocalhost = Broker[bool]{
	Name: "gregor.advertise.localhost", Default: "false",
	Access: Unrelated(),
	Doc: "Advertise localhost to clients that come through a container's published port, unless advertised.listeners " +
		"is set. --kafka-env turns it on for a single broker with the default listener, outside Kubernetes."}

// DiskCapacity is for a volume that is a part of a larger file system, such as an emptyDir.
var DiskCapacity = Broker[int64]{
	Name: "gregor.disk.capacity.bytes", Default: "0",
	Access: Unrelated(),
	Doc: "Treat each log directory as a disk of this size, if its file system is larger. The broker then adds up the " +
		"sizes of its files. 0 is off."}

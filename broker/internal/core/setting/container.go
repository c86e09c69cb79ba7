package setting

// AdvertiseLocalhost lets one listener serve both the host of a container and the containers beside it.
var AdvertiseLocalhost = Broker[bool]{
	Name: "gregor.advertise.localhost", Default: "false",
	Doc: "Advertise localhost to clients that come through a container's published port, unless advertised.listeners " +
		"is set. --kafka-env turns it on for a single broker with the default listener, outside Kubernetes."}

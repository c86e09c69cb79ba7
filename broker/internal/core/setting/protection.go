package setting

// EmptyReference ends the origin of a setting for which a config provider gave an empty value.
const EmptyReference = ", through a config provider"

// ResetPassword is the way back into a cluster whose nodes' password is lost. It cannot let a stranger in, because a
// node reaches the quorum only if a majority has started with the same password.
var ResetPassword = Broker[bool]{
	Name: "gregor.cluster.reset.password", Default: "false",
	Doc: "If the nodes' SCRAM password is lost: give all nodes a new one and this key, and restart them together. " +
		"The cluster then stores that password. Remove the key afterwards."}

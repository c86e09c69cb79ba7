package setting

// GiveUp is the decision for a protection that no value of its own key can give up: one that only an empty or a missing
// line goes without, or whose weaker line was already there.
var GiveUp = Broker[[]string]{
	Name: "gregor.security.give.up", Hidden: true, Access: By(Contributes),
	Doc: "Keys whose protection secured data may lose at the next start. The refusal of a start prints this line if it " +
		"is needed. It counts once, so remove it when all nodes have started with it."}

// ResetPassword is the way back into a cluster whose nodes' password is lost. It cannot let a stranger in, because a
// node reaches the quorum only if a majority has started with the same password.
var ResetPassword = Broker[bool]{
	Name: "gregor.cluster.reset.password", Default: "false",
	Access: TrueOpens(),
	Doc: "If the nodes' SCRAM password is lost: give all nodes a new one and this key, and restart them together. " +
		"The cluster then stores that password. Remove the key afterwards."}

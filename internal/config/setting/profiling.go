package setting

// Profiling is dynamic, because a restart often ends the trouble that a profile would explain.
var Profiling = Broker[bool]{
	Name: "gregor.pprof.enable", Default: "false", Dynamic: true,
	Access: TrueOpens(),
	Doc: "Give Go's profiles to users with ALTER on the cluster: at /debug/pprof/ on gregor.http.listener, and in " +
		"gregor cluster debug bundle."}

package config

// Profiling is dynamic, because a restart often ends the trouble that a profile would explain.
var Profiling = BrokerKey[bool]{
	name: "gregor.pprof.enable", def: "false", dynamic: true,
	access: TrueOpens(),
	doc: "Give Go's profiles to users with ALTER on the cluster: at /debug/pprof/ on gregor.http.listener, and in " +
		"gregor cluster debug bundle."}

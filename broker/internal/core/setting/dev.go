package setting

// DevMode is the part of gregor serve --dev for which Kafka has no settings.
var DevMode = Broker[bool]{
	Name: "gregor.dev.mode", Default: "false",
	Doc: "For tests on a single broker: a new topic gets one replica whatever it asks for, a consumer leaves its " +
		"group when its connections close, and what the broker cannot provide of gregor.apply.file is skipped with a " +
		"warning. gregor serve --dev sets it."}

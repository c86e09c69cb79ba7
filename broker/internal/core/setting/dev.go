package setting

// DevMode is the part of gregor serve --dev for which Kafka has no settings.
var DevMode = Broker[bool]{
	Name: "gregor.dev.mode", Default: "false",
	Doc: "For tests on a single broker: a new topic gets one replica whatever it asks for, and a consumer leaves its " +
		"group when its connections close. gregor serve --dev sets it."}

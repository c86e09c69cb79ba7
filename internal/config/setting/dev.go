package setting

// DevMode is the part of gregor serve --dev for which Kafka has no settings.
var DevMode = Broker[bool]{
	Name: "gregor.dev.mode", Default: "false",
	Access: TrueOpens(),
	Doc: "For tests on a single broker: a new topic gets one replica whatever it asks for, a consumer leaves its " +
		"group when its connections close, and what the broker cannot provide of gregor.apply.file is skipped with a " +
		"warning. gregor serve --dev sets it."}

// TemporaryData trades durability for speed. The broker chooses the directory, so no existing data can be affected.
var TemporaryData = Broker[bool]{
	Name: "gregor.data.temporary", Default: "false",
	Access: Unrelated(),
	Doc: "For tests on a single broker: the data is in a new temporary directory, is never synced, and is deleted " +
		"when the broker stops. It is refused with log.dirs or in a cluster. gregor serve --dev sets it unless you " +
		"name a directory."}

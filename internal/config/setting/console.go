package setting

// ConsoleBasePath is a setting and not X-Forwarded-Prefix, so that no request can choose where a page's links lead.
var ConsoleBasePath = Broker[string]{
	Name:   "gregor.http.base.path",
	Access: Unrelated(),
	Doc:    "Path under which a proxy serves the web console and the HTTP API, such as /kafka."}

package openapi

func (s session) useSchemas() {
	s.registry.send("POST", "/subjects/state/versions",
		`{"schema":"{\"type\":\"enum\",\"name\":\"State\",\"symbols\":[\"PAID\"]}"}`).want(200)
	s.registry.send("POST", "/subjects/orders-value/versions",
		`{"schema":"{\"type\":\"map\",\"values\":\"State\"}","references":[{"name":"State","subject":"state","version":1}]}`).want(200)
	s.get("/schemas?q=e&sort=-name&limit=1", 200)
	s.get("/schemas?sort=colour", 400)
	s.get("/schemas/orders-value?version=1", 200)
	s.get("/schemas/orders-value?version=0", 400)
	s.examples("POST", "/schemas/{subject}", "/schemas/names", 200)
	s.do("POST", "/schemas/names?dry_run=true", `{"schema":"\"int\"","type":"AVRO","references":[]}`, 200)
	s.do("DELETE", "/schemas/names?plan=old", "", 409)
	s.do("DELETE", "/schemas/names?version=1&permanent=true", "", 200)

	s.do("POST", "/topics/log?schema=orders-value:1", `{"a":"PAID"}`, 200)
	s.do("POST", "/topics/log/records?key_schema=state", `{"records":[{"key":"PAID","value":"\u0000none"}]}`, 200)
	s.get("/topics/log/records?decode=true&max_field_bytes=6", 200).want(200, `"key_decoded":{"json"`, `{"error"`)
}

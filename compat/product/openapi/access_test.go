package openapi

func (s session) useAccess() {
	s.examples("POST", "/users", "/users", 200)
	s.examples("POST", "/users", "/users", 409)
	s.examples("POST", "/users/{user}/password", "/users/alice/password", 200)
	s.get("/users?q=ali", 200).want(200, `"total":1`)
	s.do("DELETE", "/users/alice?plan=old", "", 409)
	s.do("POST", "/users/alice/password?plan=old", `{"password":"x"}`, 409)
	s.do("DELETE", "/users/alice", "", 200)

	const rule = "/acls?principal=User:alice&operation=READ&resource_type=TOPIC&resource_name=orders"
	s.examples("POST", "/acls", "/acls", 200)
	s.do("POST", "/acls?plan=old", `{"principal":"User:a","operation":"ALL","resource_type":"CLUSTER"}`, 409)
	s.get("/acls?sort=resource", 200).want(200, "User:alice")
	var preview struct{ Plan string }
	s.do("DELETE", rule+"&dry_run=true", "", 200).decode(&preview)
	s.do("DELETE", rule+"&plan=old", "", 409)
	s.do("DELETE", rule+"&plan="+preview.Plan, "", 200)
	s.do("DELETE", rule, "", 404)

	s.nobody.send("GET", api+"/acls", "").want(403)
	s.get("/denials?sort=-count", 200).want(200, "allowing_acl")

	s.examples("PATCH", "/quotas", "/quotas", 200)
	s.do("PATCH", "/quotas?plan=old", `{"user":"a","values":{"request_percentage":1}}`, 409)
	s.get("/quotas", 200).want(200, "producer_byte_rate")

	for _, path := range []string{"/users", "/acls", "/denials", "/quotas"} {
		s.get(path+"?sort=colour", 400)
	}
	for _, path := range []string{"/users", "/users/nobody/password", "/acls"} {
		s.do("POST", path, tooLarge(maxBody), 413)
	}
	s.do("PATCH", "/quotas", tooLarge(maxBody), 413)
}

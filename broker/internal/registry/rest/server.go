package rest

// Server is what the routes below /v1/metadata report.
type Server struct{ ClusterID, Version string }

func (s Server) routes() []route {
	type object = map[string]any
	get := func(name string, body object) route {
		text, _ := encode(body) // it has only strings
		return route{method: "GET", path: "v1/metadata/" + name, fixed: string(text)}
	}
	clusters := object{"kafka-cluster": s.ClusterID, "schema-registry-cluster": "schema-registry"}
	return []route{
		get("id", object{"id": "", "scope": object{"path": []string{}, "clusters": clusters}}),
		get("version", object{"version": s.Version, "commitId": "unknown"}),
		get("deployment", object{"attributes": []string{}}),
	}
}

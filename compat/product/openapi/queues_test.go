package openapi

import "gregor/compat/harness"

func (s session) useQueues() {
	args := []string{"queue", "create", "queued", "-F", s.adminFile}
	if code, output := harness.RunArgs(s.t, harness.Binary(s.t), args, patience); code != 0 {
		s.t.Fatalf("gregor %q: %s", args, output)
	}
	s.get("/queues?sort=-waiting", 200)
	s.get("/queues?limit=0", 400)
	s.get("/queues/queued/queued", 200)
	s.get("/queues/queued/other", 404)
	s.do("POST", "/queues/queued/queued/replay?dry_run=true", "", 200)
	s.do("POST", "/queues/queued/other/replay", "", 400)
	s.get("/groups/queued/explain", 200)
}

package debugweb

import (
	"net/http"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/debugview"
	"gregor/internal/protocol"
)

const defaultSeconds = 30 // as in net/http/pprof

// Routes returns the route of the profiles. It is a stream, because sampling outlasts the time limit of a request.
func Routes() []web.Route { return []web.Route{web.Stream("/debug/pprof/{name...}", serveProfile)} }

func serveProfile(w http.ResponseWriter, r *web.Request) error {
	request, err := parse(r)
	if err != nil {
		return err
	}
	profile, err := relay.Ask(r.Context(), r.Caller, r.Caller.Cluster().Self, protocol.DebugProfile, request)
	if err != nil { // go tool pprof prints the reason only if it is plain text with this header
		problem := web.ProblemOf(err)
		w.Header().Set("X-Go-Pprof", "1")
		http.Error(w, problem.Detail, problem.Status)
		return nil
	}
	w.Header().Set("Content-Type", http.DetectContentType(profile))
	// A stream has no deadline, so a client that stops reading would hold the profile in memory for ever.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Minute))
	_, _ = w.Write(profile) // fails only if the client is gone
	return nil
}

func parse(r *web.Request) (protocol.ProfileRequest, error) {
	name := r.PathValue("name")
	if name == "profile" {
		name = "cpu"
	}
	seconds, err := r.Int("seconds", 0, 1, int64(protocol.MaxProfileTime.Seconds()))
	if err != nil {
		return protocol.ProfileRequest{}, err
	}
	if seconds == 0 && debugview.IsSampled(name) {
		seconds = defaultSeconds
	}
	debug, err := r.Int("debug", 0, 0, 2)
	return protocol.ProfileRequest{Name: name, Millis: 1000 * seconds, Debug: int(debug)}, err
}

package txnweb

import (
	"net/http"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/txnview"
)

// Routes returns the JSON routes and the pages.
func Routes() []web.Route {
	p := newPages()
	return []web.Route{
		web.Get(web.API+"/transactions", listJSON),
		web.Get(web.API+"/transactions/{id}/explain", explainJSON),
		web.Get("/transactions", p.list),
		web.Get("/transactions/{id}", p.explain),

		web.Post(web.API+"/transactions/{id}/abort", abortJSON),
		web.Post(web.API+"/topics/{topic}/partitions/{partition}/abort", abortJSON),
		web.Get("/transactions/{id}/abort", p.previewAbort),
		web.Form("/transactions/{id}/abort", web.MaxBody, p.abort),
		web.Get("/topics/{topic}/partitions/{partition}/abort", p.previewAbort),
		web.Form("/topics/{topic}/partitions/{partition}/abort", web.MaxBody, p.abort),
	}
}

func list(r *web.Request) (txnview.Listed, error) {
	q, err := r.List()
	if err != nil {
		return txnview.Listed{}, err
	}
	return txnview.List(r.Context(), r.Caller, q)
}

func listJSON(w http.ResponseWriter, r *web.Request) error {
	listed, err := list(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, listed)
}

func explainJSON(w http.ResponseWriter, r *web.Request) error {
	report, err := txnview.Explain(r.Context(), r.Caller, r.Name("id"))
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, report)
}

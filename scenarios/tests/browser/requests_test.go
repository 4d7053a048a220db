package browser_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestRequests reads the request log from a proxy in front of the node, since domains would need the machine's port 80.
func TestRequests(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	node := startLab(ctx, t, 1, lab.Config{}).Nodes()[0]
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.APIAddr()}))
	mux.HandleFunc("/v1/request-log", func(w http.ResponseWriter, r *http.Request) {
		served := api.LoggedRequest{Method: "GET", Host: "shop.lan", Path: "/" + nasty, Status: 502, Job: r.FormValue("name"),
			Task: "web.0@2"}
		for _, line := range []api.LogLine{
			{Node: "n3", Fault: api.Errorf(api.NotSupported, "it has no request log")},
			{Node: "n1", Time: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), Line: "a request", Request: &served},
		} {
			_ = json.NewEncoder(w).Encode(line)
		}
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)

	tab := openTab(t, openBrowser(ctx, t), proxy.URL+"/?requests=web")
	tab.reads("#lines .fault", "it has no request log")
	tab.reads("#lines .request .bad", "502")
	tab.reads("#lines .request", "GET shop.lan/"+nasty)
	tab.await(`document.querySelector("#lines .request a").search.startsWith("?logs=web.0%402&at=2030")`)
}

package rest_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// serveAsLastRelease responds like a node of 0.9.0, which lacks the parameter accept, and only warns of outdated data.
func serveAsLastRelease(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Orch-Node", "n1;id=n1")
	if r.URL.Query().Has("accept") {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, `{"code":"bad_query","detail":"unknown parameter \"accept\""}`)
		return
	}
	fmt.Fprint(w, `{"name":"db","warnings":[{"code":"other_data","detail":"db.0 would start with old data"}]}`)
}

func TestRisksAtTheLastRelease(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(serveAsLastRelease))
	defer server.Close()
	c := dial(t, "", server.URL)
	job := api.Job{Name: "db"}

	for accept, want := range map[api.Risks]api.Code{"": api.OtherData, "other_origin": api.OtherData, "other_origin,other_data": ""} {
		_, err := c.Plan(t.Context(), job, false, api.WriteOptions{Accept: accept})
		equal(t, "a dry run that accepts "+string(accept), api.CodeOf(err), want)
	}

	_, err := c.Put(t.Context(), job, api.WriteOptions{Accept: "other_data"})
	equal(t, "the error of a write", err, nil)
}

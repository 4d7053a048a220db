package httpproxy

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"
)

func TestRequestsByVersion(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		serve := func(status, requests int) {
			version := strconv.Itoa(status)
			r.task(version, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
			route := to("", version)
			route.Versions = map[Task]string{route.Tasks[0]: version}
			r.routes(route)
			for range requests {
				r.get("http://shop.test/")
			}
		}
		serve(http.StatusInternalServerError, 5)
		serve(http.StatusOK, 120)
		time.Sleep(time.Minute)
		serve(http.StatusServiceUnavailable, 5)
		serve(http.StatusInternalServerError, 3)

		var got []string
		for _, v := range r.VersionStats() {
			got = append(got, fmt.Sprintf("%s: %d of %d, %d recent", v.TemplateHash, v.Errors, v.Total, v.Recent))
		}
		if want := []string{"200: 0 of 100, 0 recent", "503: 0 of 0, 0 recent", "500: 3 of 3, 3 recent"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

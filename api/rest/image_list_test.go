package rest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func silentNodes() []api.SilentNode {
	return []api.SilentNode{{Node: nodeB, NodeName: "n2", Reason: "node n2 is away"}}
}

func oneImageList() api.ImageList {
	return api.ImageList{Missing: silentNodes(), Images: []api.NodeImage{{
		Repository: "nginx", Tag: "1.27", Digest: "sha256:" + strings.Repeat("9f", 32), ID: "sha256:" + strings.Repeat("3c", 32),
		Created: noon, Size: 192 << 20, Nodes: []string{"n1"}, Jobs: []string{"web"},
	}}}
}

func oneImageReport() api.ImageReport {
	return api.ImageReport{Missing: silentNodes(), Jobs: []api.JobImage{{
		Job: "web", Image: "nginx:1.27", State: api.ImageOutdated, Source: "docker.io", Checked: noon,
		Running: "sha256:" + strings.Repeat("9f", 32), Latest: "sha256:" + strings.Repeat("a0", 32),
		Hint: "orch update web --image nginx:1.27",
	}}}
}

func (f *fake) ListImages(context.Context) (api.ImageList, error) { return oneImageList(), nil }

func (f *fake) OutdatedImages(_ context.Context, refresh bool) (api.ImageReport, error) {
	return oneImageReport(), f.call("outdated ", fmt.Sprint(refresh))
}

func TestContractImages(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		list, err := svc.ListImages(t.Context())
		equal(t, "images", list, oneImageList())
		equal(t, "error", err, nil)
		for _, refresh := range []bool{false, true} {
			report, err := svc.OutdatedImages(t.Context(), refresh)
			equal(t, "report", report, oneImageReport())
			equal(t, "error", err, nil)
			f.mu.Lock()
			equal(t, "the call", f.calls[len(f.calls)-1], fmt.Sprint("outdated ", refresh))
			f.mu.Unlock()
		}
	})
}

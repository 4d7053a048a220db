package deploy

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A failingClient answers every query for data with an error.
type failingClient struct {
	console.Client
	code api.Code
}

func (c failingClient) Plan(context.Context, api.Job, bool, api.WriteOptions) (api.Job, error) {
	return api.Job{}, api.Errorf(c.code, "no")
}

func (c failingClient) PreparePath(context.Context, api.PathRequest) (api.NodePath, error) {
	return api.NodePath{}, api.Errorf(c.code, "no")
}

func TestUnknownDirectoryIsAWarning(t *testing.T) {
	var warnings []output.Message
	checker := dataChecker{report: output.Collect(&warnings)}
	locations := []projectLocation{{node: api.Node{Name: "failing", Status: api.NodeReady}}, {node: api.Node{Name: "down"}}}

	_, found := checker.firstWithFiles(t.Context(), failingClient{code: api.NodeUnreachable}, locations, "data")

	if found || len(warnings) != len(locations) {
		t.Errorf("got found = %v and the warnings %v, want false and one for each node", found, warnings)
	}
}

func TestUnknownFileIsAnErrorOrAWarning(t *testing.T) {
	service := compose.Service{Name: "db", Copies: []compose.Copy{{Path: "/srv/db.json"}}}
	for code, wantError := range map[api.Code]bool{api.NotReady: true, api.Internal: true, api.Forbidden: false} {
		var warnings []output.Message
		files := projectFiles{plan: &plan{}, report: output.Collect(&warnings)}

		_, err := files.filesWrittenEarlier(t.Context(), failingClient{code: code}, service)

		if failed, warned := err != nil, len(warnings) > 0; failed != wantError || warned == wantError {
			t.Errorf("%s: got the error %v and the warnings %v, want an error: %v, and else a warning", code, err, warnings, wantError)
		}
	}
}

package rest_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestDashboardConvertsYAML(t *testing.T) {
	srv := serve(t, newFake(), func(cfg *rest.Config) {
		cfg.Tokens = func(value string) (api.Token, bool) {
			if value == api.TokenPrefix+"READ" {
				return api.Token{Name: "viewer", Role: api.ReadRole}, true
			}
			return api.Token{Name: "ci", Role: api.DeployRole}, true
		}
	})
	for _, c := range []struct {
		token, path, body string
		status            int
		want              string
	}{
		{"CI", "/", "env: {VERSION: 1.10}", 200, `{"env":{"VERSION":"1.10"}}`},
		{"CI", "/", `[{"name":"web"}]`, 200, `{"name":"web"}`},
		{"CI", "/", "services: {web: {image: nginx}}", 400, "orch deploy"},
		{"CI", "/", "name: " + strings.Repeat("a", 64<<10), 413, "64KiB"},
		{"READ", "/", "name: web", 403, "viewer"},
	} {
		res, err := srv.Client().Do(request(t, "POST", srv.URL+c.path, c.body,
			"Content-Type", "application/yaml", "Orch-Part", "true", "Authorization", "Bearer "+api.TokenPrefix+c.token))
		testkit.Must(t, err)
		got, err := io.ReadAll(res.Body)
		testkit.Must(t, err)
		testkit.Must(t, res.Body.Close())
		if res.StatusCode != c.status || !strings.Contains(string(got), c.want) || got[0] == '[' {
			t.Errorf("%.40q: got %d %s, want %d with %q", c.body, res.StatusCode, got, c.status, c.want)
		}
	}
}

const outdatedDirectory = `db.0 would start with the data in /srv/"été"`

// outdatedData warns of each job's data, and stores it on too few disks.
type outdatedData struct{ *fake }

func (outdatedData) Submit(_ context.Context, job api.Job, _ api.WriteOptions) (api.Written, error) {
	return api.Written{Job: job, Disks: 1, Wanted: 3, Warnings: []api.Warning{{Code: api.WarnOtherData, Detail: outdatedDirectory}}}, nil
}

func TestDataWarningReachesTheClient(t *testing.T) {
	job := api.NewJob()
	job.Name, job.Image = "db", "postgres"
	written, err := dial(t, "", serve(t, outdatedData{newFake()}, nil).URL).Submit(t.Context(), job, api.WriteOptions{})
	testkit.Must(t, err)
	equal(t, "the warnings", written.Warnings, []api.Warning{{Code: api.WarnOtherData, Detail: outdatedDirectory}})
}

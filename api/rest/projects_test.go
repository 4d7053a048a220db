package rest_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func oneRelease() api.ProjectRelease {
	web := api.DeployedService{Name: "web", Job: "shop-web", Image: "shop:1.8"}
	return api.ProjectRelease{
		Number: 14, State: api.ReleaseCurrent, Time: noon, By: "ci", Commit: "9f31c2e",
		Services: []api.ReleasedService{{Service: web, ETag: storedETag, Changed: []string{"image"}, Active: true}},
	}
}

func (f *fake) ProjectReleases(_ context.Context, project string, q api.ReleaseQuery) ([]api.ProjectRelease, error) {
	r := oneRelease()
	if q.Number == r.Number {
		job := exampleJob()
		job.Labels = map[string]string{api.LabelProject: project}
		r.Services[0].Spec = &job
	}
	return []api.ProjectRelease{r}, nil
}

func (f *fake) LockProject(context.Context, string, api.LockRequest) (api.ProjectLock, error) {
	return api.ProjectLock{Granted: true, By: "ci", Since: noon}, nil
}

func (f *fake) BeginRelease(context.Context, string, api.ReleaseBegin) (api.ProjectRelease, error) {
	return oneRelease(), nil
}

func (f *fake) EndRelease(context.Context, string, api.ReleaseEnd) ([]api.ProjectRelease, error) {
	return []api.ProjectRelease{oneRelease()}, nil
}

func TestReleasesHideVariables(t *testing.T) {
	srv := serve(t, projects(), withTokens)
	for _, c := range []struct {
		token, project string
		sees           bool
	}{{"READ", "shop", false}, {"SHOP", "blog", false}, {"SHOP", "shop", true}, {"ADMIN", "blog", true}} {
		status, answer := askWith(t, srv.URL, "GET", "/v1/projects/"+c.project+"/releases?number=14", "", api.TokenPrefix+c.token)
		equal(t, "status", status, http.StatusOK)
		equal(t, c.token+" sees the variables of "+c.project, strings.Contains(answer, "C.UTF-8"), c.sees)
	}
}

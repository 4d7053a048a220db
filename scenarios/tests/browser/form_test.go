package browser_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// runFromForm previews and submits a job with a deploy token.
func runFromForm(ctx context.Context, t *testing.T, browser context.Context, n *lab.Node) {
	request := api.TokenRequest{Name: "form", Role: api.DeployRole, Projects: []string{"blog"}, Allow: []string{api.AllowProcess}}
	token, err := n.Service().CreateToken(ctx, request)
	testkit.Must(t, err)

	tab := openTab(t, browser, "http://"+n.APIAddr()+"/")
	tab.do(fmt.Sprintf(`session.now = { token: %q, expires_at: "9999-01-01" }; go("?run")`, token.Value))
	defer tab.do(`localStorage.clear()`)
	tab.reads("#new-job select[name=project]", "blog")
	tab.fill("[name=job]", "blog-web")
	tab.fill("[name=driver]", "process")
	tab.fill("[name=command]", `sh -c 'exec sleep 1000' "a \"b\""`)
	tab.fill("[name=env]", "TEXT="+nasty)
	tab.fill("[name=constraints]", "node.hostname=="+n.Name)

	// The node checks the rights, whatever the form offers.
	tab.fill("[name=json]", `{"labels": {"orch.project": "shop"}}`)
	tab.click("[value=run]")
	tab.reads("#refused", "token")

	tab.fill("[name=json]", `{"<img src=x>": 1}`)
	tab.click("[value=preview]")
	tab.reads("#refused", "<img src=x>")

	tab.fill("[name=json]", "")
	tab.click("[value=preview]")
	tab.reads("#preview .won", n.Name)
	tab.reads("#preview", "blog-web.0 starts on "+n.Name)
	tab.reads("#preview", "unreachable")
	tab.picture("form")
	if _, err := n.Service().Job(ctx, "blog-web"); api.CodeOf(err) != api.JobNotFound {
		t.Fatalf("after a refusal and a preview: got %v, want no job", err)
	}

	tab.click("[value=run]")
	tab.reads(".facts", "1 of 1")
	job, err := n.Service().Job(ctx, "blog-web")
	testkit.Must(t, err)
	want := []string{"sh", "-c", "exec sleep 1000", `a "b"`}
	if !slices.Equal(job.Command, want) || job.Env["TEXT"] != nasty || job.Project() != "blog" {
		t.Errorf("got %q with %q in project %q, want %q with the variable in blog", job.Command, job.Env, job.Project(), want)
	}
}

// pasteAndRemove runs a job from a file, despite a warning about its data, and removes it again.
func pasteAndRemove(ctx context.Context, t *testing.T, browser context.Context, n *lab.Node) {
	wantJob := func(when string, want bool) {
		t.Helper()
		jobs, err := n.Service().Jobs(ctx)
		testkit.Must(t, err)
		if got := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Name == "pasted" }); got != want {
			t.Fatalf("%s, the job exists: got %t, want %t", when, got, want)
		}
	}

	tab := openTab(t, browser, "http://"+n.APIAddr()+"/?run")
	tab.fill("[name=file]", "services:\n  web:\n    image: nginx\n")
	tab.click("[value=run]")
	tab.reads("#refused", "orch deploy")
	tab.picture("paste")
	tab.fill("[name=file]", "name: typo\nreplica: 1\n")
	tab.click("[value=run]")
	tab.reads("#refused", "line 2: replica")
	tab.await(`$("refused").innerText.endsWith("replicas?")`)
	tab.fill("[name=file]", `{"name": "json", "driver": "process", "command": ["true"]}`)
	tab.click("[value=preview]")
	tab.reads("#preview", "json.0 starts on")

	// Nodes on one host share their directories, so the warning has to be added to the dry run.
	tab.do(`{
		const parse = Response.prototype.json;
		Response.prototype.json = async function () {
			const job = await parse.call(this);
			if (job.plan) (job.warnings ??= []).push({ code: "other_data", detail: "the newest data of /srv is on node n2" });
			return job;
		};
	}`)
	tab.fill("[name=file]", "name: pasted\ndriver: process\ncommand: [sleep, 1000]\n")
	tab.click("[value=run]")
	tab.reads("dialog[open]", "the newest data of /srv")
	tab.picture("outdated")
	tab.click("dialog[open] [type=button]")
	tab.reads("#preview", "Warning: the newest data")
	wantJob("after a canceled run", false)
	tab.click("[value=run]")
	tab.click("dialog[open] .main")
	tab.reads(".facts", "1 of 1")

	tab.click("[data-do=remove]")
	tab.reads("dialog[open]", "volumes and host directories are kept")
	tab.picture("remove")
	tab.click("dialog[open] [type=button]")
	wantJob("after a canceled removal", true)
	tab.press("[data-do=remove]", "orch rm pasted")
	tab.await(`document.querySelector("#job-web") && !document.querySelector("#job-pasted")`)
	wantJob("after the removal", false)
}

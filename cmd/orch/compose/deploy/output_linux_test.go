package deploy_test

import (
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// wantMatch checks the output of the last command.
func (h *hookCluster) wantMatch(pattern string) {
	h.T.Helper()
	if !regexp.MustCompile(pattern).MatchString(h.out.String()) {
		h.T.Errorf("got no match for %s", pattern)
	}
}

func TestOutputOfLaterDeploys(t *testing.T) {
	const file = `x-orch-node-directory: %s:%s
services:
  migrate: {image: "app:1", command: work 1s 0}
  web:
    image: "app:%d"
    volumes: ["./data:/data", "./a.conf:/a.conf"%s]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 1s}}
`
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		node, dir := h.Nodes[0].Name, t.TempDir()
		writeIn(t, h.project, "a.conf", "a")
		writeIn(t, h.project, "b.conf", "b")
		notes := []string{"web runs only on", "Tasks use a copy of"}
		h.file(file, node, dir, 1, "")
		h.want("deploy -o table", exit.Done, notes...)
		h.wantMatch(`Tasks use a copy of \S*a.conf \(read-only\)\. To`)
		h.wantMatch(`shop-migrate +one-shot +app:1 +0/1 .* complete`)
		h.want("jobs -o csv", exit.Done, "shop-migrate,service,")

		h.file(file, node, dir, 2, "")
		h.want("deploy --dry-run", exit.Done, notes...)
		h.wantMatch(`shop-web.0 +replace `)
		h.want("deploy --dry-run -o csv", exit.Done, "shop-web.0,move,")
		h.want("deploy", exit.Done)
		for _, note := range notes {
			if strings.Contains(h.out.String(), note) {
				t.Errorf("got %q again", note)
			}
		}

		h.file(file, node, dir, 2, `, "./b.conf:/b.conf:ro"`)
		h.want("deploy", exit.Done)
		h.wantMatch(`Tasks use a copy of \S*b.conf\. To`)
	})
}

func TestFailedDeployNamesItsPasswords(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		const file = `services:
  web: {image: "app:%s", x-orch-domains: ["shop.lan,auth=users"], deploy: {update_config: {monitor: 2s}}}
secrets: {users: {file: users}}
`
		hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
		testkit.Must(t, err)
		writeIn(t, h.project, "users", "ann:"+string(hash))
		h.file(file, "1")
		h.want("deploy", exit.Done)
		writeIn(t, h.project, "users", "bob:"+string(hash))
		h.file(file, "bad")
		h.want("deploy --atomic", exit.Failed, "the new passwords in shop_users remain active")
	})
}

func TestFailedDeployThatHasGoneBackAdvisesNoRollback(t *testing.T) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		const file = "services:\n  web: {image: \"app:%s\", deploy: {update_config: {monitor: 2s}}}\n"
		h.file(file, "1")
		h.want("deploy", exit.Done)
		h.file(file, "bad")
		h.want("deploy", exit.Failed)
		h.wantMatch(`release 2 of shop failed\nshop is still running release 1\n$`)
	})
}

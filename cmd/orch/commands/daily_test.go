package commands_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const loneWeb = `
name: shop
services:
  web:
    image: app:${TAG:-1}
`

func TestFollowedLogsRepeatNothingInADeploy(t *testing.T) {
	for tail, want := range map[int]string{-1: "app:1 app:2 app:3", 0: "app:2 app:3"} {
		t.Run(fmt.Sprint(tail), func(t *testing.T) {
			withReleases(t, 2, loneWeb+"    deploy: {update_config: {order: start-first}}", func(t *testing.T, r *releaseRig) {
				r.Play(func(s runtime.Spec) fake.Behaviour {
					return fake.Behaviour{
						StartTakes: 2 * time.Second, Output: []string{s.Image}, Ends: s.Image == "app:bad", RunFor: time.Second, ExitCode: 1,
					}
				})
				r.do("deploy", exit.Done)
				read, _ := r.FollowLogs(t.Context(), r.Nodes[0], api.LogOptions{Tail: tail}, "shop-web")
				r.Pass(time.Second)

				r.do("TAG=2 deploy", exit.Done)
				r.do("TAG=bad deploy", exit.Failed)
				r.do("TAG=3 deploy", exit.Done)
				if got := strings.ReplaceAll(read(), "app:bad ", ""); got != want { // that starts several times
					t.Errorf("got the lines %q, want %q", got, want)
				}

				read, end := r.FollowLogs(t.Context(), r.Nodes[0], api.LogOptions{Tail: -1, Until: time.Now().Add(-time.Second)}, "shop-web")
				err := <-end
				if got, want := strings.ReplaceAll(read(), "app:bad ", ""), "app:1 app:2 app:3"; err != nil || got != want {
					t.Errorf("until a past time: got %q and %v, want %q", got, err, want)
				}
			})
		})
	}
}

func TestDeployShowsTheOutputOfPreStart(t *testing.T) {
	withReleases(t, 2, loneWeb+"    pre_start: [{command: migrate}]", func(t *testing.T, r *releaseRig) {
		for _, step := range []struct{ exitCode, want int }{{0, exit.Done}, {1, exit.Failed}, {0, exit.Done}} {
			r.Play(func(s runtime.Spec) fake.Behaviour {
				return fake.Behaviour{Ends: s.Labels.Job != "shop-web", ExitCode: step.exitCode, Output: []string{"applied 0001"}}
			})
			got := r.do("deploy --force-recreate", step.want, "shop-web-pre-start  | applied 0001\n").Err
			if strings.Count(got, "applied 0001") != 1 {
				t.Errorf("got\n%swant the output once", got)
			}
		}
	})
}

func TestMissingExternalSecret(t *testing.T) {
	withReleases(t, 1, loneWeb+"    secrets: [key]\nsecrets:\n  key: {external: true, name: typo}", func(_ *testing.T, r *releaseRig) {
		const finding = `:8: secrets.key: the external secret "typo" does not exist`
		r.do("deploy --dry-run", exit.NotFound, finding)
		r.do("deploy", exit.NotFound, "nothing was changed", finding)
		r.wantWords("jobs -q", "")

		r.do("deploy -d", exit.Done, "warning: ", finding)
		r.wantWords("jobs -q", "shop-web")
	})
}

func TestDeployWarnsOfAServiceThatFitsNowhere(t *testing.T) {
	withReleases(t, 1, loneWeb+"    mem_reservation: 9000g", func(_ *testing.T, r *releaseRig) {
		r.do("deploy -d", exit.Done, "warning: web cannot start: it reserves more")
		r.file = loneWeb + "    deploy: {placement: {constraints: [node.hostname==typo]}}"
		r.do("deploy -d", exit.Done, "warning: web cannot start: no node meets its constraints")
		r.file = loneWeb + "    pull_policy: never"
		r.do("TAG=typo deploy -d", exit.Done, "warning: web cannot start: no node has the image app:typo")
	})
}

func TestUploadsVolumeWarnsOfDowntime(t *testing.T) {
	const uploads = loneWeb + `    deploy: {replicas: 2}
    x-orch-domains: [shop.lan]
    pre_start: [{command: migrate, volumes: ["uploads:/uploads:${MODE:-rw}"]}]
    volumes: ["uploads:/uploads"]
volumes: {uploads: {}}
`
	withReleases(t, 1, uploads, func(t *testing.T, r *releaseRig) {
		r.Play(func(s runtime.Spec) fake.Behaviour { return fake.Behaviour{Ends: s.Labels.Job != "shop-web"} })
		r.do("deploy --dry-run", exit.Done, "all replicas of web run on one node", "each deploy causes downtime")
		if got := r.do("MODE=ro deploy", exit.Done, "all replicas of web run on one node").Err; strings.Contains(got, "each deploy") {
			t.Errorf("got\n%swant no warning about a step that only reads", got)
		}
		got := r.do("MODE=ro TAG=2 deploy", exit.Done).Err
		if strings.Contains(got, "downtime") || strings.Contains(got, " first, because") {
			t.Errorf("got\n%swant neither a second warning nor a stop", got)
		}
	})
}

func TestHintsAboutNames(t *testing.T) {
	withReleases(t, 1, loneWeb, func(_ *testing.T, r *releaseRig) {
		r.do("deploy", exit.Done)
		for _, verb := range []string{"rollback", "history", "ps", "restart", "rm", "stop", "logs"} {
			r.do(verb+" shop", exit.NotFound, "hint: shop is a project, not a job; use: orch "+verb+" -p shop\n")
		}
		r.do("rollback --dry-run shop 3", exit.NotFound, "orch rollback -p shop 3 --dry-run\n")
		r.do("logs wbe", exit.NotFound, "hint: did you mean shop-web?")
		r.do("domains", exit.Usage, "hint: did you mean domain?")
	})
}

func TestHintsKeepTheCluster(t *testing.T) {
	home := "HOME=" + t.TempDir() + " "
	withReleases(t, 1, loneWeb, func(_ *testing.T, r *releaseRig) {
		r.do(home+"context create prod first:7070", exit.Done)
		r.do(home+"deploy --context prod", exit.Done)
		r.do(home+"TAG=2 deploy --context prod", exit.Done, "orch --context prod rollback -p shop 1")
		r.do(home+"--context prod rollback -p shop 1", exit.Done)
		r.do(home+"status --context prod", exit.Done, `Using context "prod"`)
		r.do("ps --api first:7070 shop", exit.NotFound, "orch --api first:7070 ps -p shop\n")
		r.do("--api first:7070 ps -p shop", exit.Done)
	})
}

func TestHintsKeepTheProject(t *testing.T) {
	withReleases(t, 1, loneWeb, func(t *testing.T, r *releaseRig) {
		staging := "--api first:7070 compose -p staging -f " + clitest.Save(t, loneWeb)

		r.do(staging+" start", exit.NotFound, "run: orch "+staging+" up -d\n")
		r.do(staging+" up -d", exit.Done)
		r.wantWords("jobs -q", "staging-web")

		renamed := "compose -p staging -f " + clitest.Save(t, strings.Replace(loneWeb, "web:", "www:", 1))
		r.do(renamed+" restart www", exit.Done, "run: orch "+renamed+" up -d www\n")
		r.do(renamed+" up -d", exit.Done, "staging-web. To remove, use --remove-orphans")

		r.do("compose -p staging pause", exit.Usage, "orch compose pause is not supported", "run: orch compose -p staging stop")
	})
}

func TestLostTaskShowsWhenItsNodeFailed(t *testing.T) {
	withReleases(t, 2, "", func(t *testing.T, r *releaseRig) {
		r.do("run --name web --constraint node.name==n1 app:1", exit.Done)
		r.Pass(5 * time.Minute)
		r.Crash(r.Nodes[1])
		r.Pass(90 * time.Second)

		for _, command := range []string{"ps web", "explain web", "explain web.0"} {
			got := r.do(command, exit.Done).Out
			line := regexp.MustCompile(`(?m)^web\.0.* lost .*`).FindString(got)
			if !strings.Contains(line, "1m") || strings.Count(line, "n1 failed") != 1 {
				t.Errorf("%s: got\n%swant a task that has been lost for 1m, and the failure of n1 once", command, got)
			}
		}
	})
}

func TestRollbackAfterADeployThatChangedNothing(t *testing.T) {
	withReleases(t, 1, loneWeb+"    deploy: {update_config: {order: start-first}}", func(_ *testing.T, r *releaseRig) {
		r.do("TAG=1 deploy", exit.Done)
		r.do("TAG=2 deploy", exit.Done)
		r.do("TAG=bad deploy", exit.Failed)
		r.do("rollback -p shop", exit.Done, "shop is already running release 2", "orch rollback -p shop 1")
		r.wantReleases("3:failed 2:current 1:replaced")
	})
}

func TestReleaseNamesItsCommitAndTheUserOfCI(t *testing.T) {
	testkit.NeedPrograms(t, "git")
	dir := t.TempDir()
	for _, args := range []string{"init", "-c user.name=test -c user.email=test@example.org commit --allow-empty -m Größer"} {
		testkit.Must(t, exec.CommandContext(t.Context(), "git", append([]string{"-C", dir}, strings.Fields(args)...)...).Run())
	}
	withReleases(t, 1, loneWeb, func(t *testing.T, r *releaseRig) {
		r.do("USER=runner GITHUB_ACTOR=ann deploy --project-directory "+dir, exit.Done)
		if got := r.do("history -p shop", exit.Done).Out; !strings.Contains(got, "ann@") || !strings.Contains(got, "Größer") {
			t.Errorf("got\n%swant ann and the subject", got)
		}
	})
}

func TestUpdateKeepsACommandThatIsAlsoAServiceName(t *testing.T) {
	clitest.Shop(t, "services: {web: {image: web}, nginx: {image: nginx}}")
	f := clitest.ObedientCluster("")
	clitest.Waited(t, f, "deploy -d").Want(t, exit.Done)

	clitest.Waited(t, f, "update web -- nginx").Want(t, exit.Done)

	job, err := f.Job(t.Context(), "shop-web")
	testkit.Must(t, err)
	if got, want := strings.Join(job.Command, " "), "nginx"; got != want {
		t.Errorf("got the command %q, want %q", got, want)
	}
}

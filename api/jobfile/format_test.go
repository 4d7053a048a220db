package jobfile_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestFormat(t *testing.T) {
	job := api.NewJob()
	job.Name, job.Image, job.ETag = "web", "nginx:1.27", "1-a"
	job.Command = []string{"sleep", "1000"}
	job.Env = map[string]string{"A": "no", "B": "0755", "C": "1.10", "D": "two\nlines\n"}
	job.Resources.Memory = 1536 << 20
	job.Ports = []api.Port{{Target: 80, Published: 8080, Mode: "ingress"}}
	job.Restart.Attempts = 0
	job.StopTimeout = api.Duration(2 * time.Minute)
	job.Update.Monitor = new(api.Duration(0))
	job.Secrets = []api.SecretFile{{Secret: "key", Mode: 0o400}}

	const want = `name: web
image: nginx:1.27
command: [sleep, "1000"]
env:
  A: "no"
  B: "0755"
  C: "1.10"
  D: |
    two
    lines
replicas: 1
resources:
  memory: 1536MiB
ports:
  - target: 80
    published: 8080
    mode: ingress
restart:
  attempts: 0
stop_timeout: 2m
update:
  monitor: 0s
secrets:
  - secret: key
    path: /run/secrets/key
    mode: 0400
`
	if got, err := jobfile.Format(job); string(got) != want || err != nil {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
	}
}

func TestFormatKeepsAnyText(t *testing.T) {
	pieces := []string{
		"", "a", " ", "\n", "\t", "\r", "#", ":", "-", ",", "'", `"`, `\`, "!", "*", "&", "[", "{", "|", "?", "%", "~", "<<", "=",
		"---", "null", "True", "0x1f", "1e3", "2026-01-02",
		"é", "😀", "\u00a0", "\u0085", "\u2028", "\ufeff", "\x1b", strings.Repeat("long ", 40),
	}
	for _, a := range pieces {
		for _, b := range pieces {
			job := api.NewJob()
			job.Name, job.Command = a+b, []string{a + b}
			job.Env = map[string]string{a + b: "x\n" + a + b, "Y": a + "\n" + b, "Z": a + "x" + b}
			job.Apart = a + b + "\n"

			text, err := jobfile.Format(job)
			testkit.Must(t, err)
			read := api.NewJob()
			file, err := jobfile.Parse(text)
			if err == nil {
				err = rest.DecodeJob(file.JSON, &read)
			}
			if got := read.Differs(job); len(got) > 0 || err != nil {
				t.Fatalf("%q: got %v and changes of %v, want none:\n%s", a+b, err, got, text)
			}
		}
	}
}

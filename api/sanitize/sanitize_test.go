package sanitize_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api/sanitize"
)

func TestLogHookHidesPasswords(t *testing.T) {
	for text, kept := range map[string]string{
		`Get "https://ann:MARK@registry.test/v2/": EOF`:                          `@registry.test/v2/": EOF`,
		`proxyconnect: parse "http://ann:a/b@MARK@proxy.test:3128": bad port`:    "@proxy.test:3128",
		`Get "https://blobs.test/layer?sig=MARK&x=1": EOF`:                       `/layer?(hidden)": EOF`,
		"/v1/tasks/web.0/exec?code=orch-code-MARK&tty=true":                      "&tty=true",
		"invalid orch-join-2-MARK or orch-api-2-MARK":                            "orch-api-2-(hidden)",
		"mount //nas/x:/v, data: username=ann,pass=MARK: no such device":         "mount //nas/x:/v: no such device",
		"VolumeDriver.Mount: sshfs ann:MARK: connection refused":                 "connection refused",
		"report web.0@2 failed: bad value MARK":                                  "report web.0@2 failed",
		"stop web.0: unhealthy: mysql -pMARK failed":                             "stop web.0: unhealthy",
		"post_start failed: sh exited with code 1: MARK":                         "sh exited with code 1",
		"backup exited with code 2: login as ann:MARK failed":                    "backup exited with code 2",
		"the Docker credential store failed: MARK":                               "credential store failed",
		`cannot run "mysql -pMARK": exec: "mysql -pMARK": not found in $PATH`:    `cannot run "mysql`,
		`cannot run "PGPW=MARK": not found`:                                      "PGPW=",
		"invalid option DB_PASSWORD=a MARK":                                      "DB_PASSWORD=",
		`cannot run "mysql": not found; pull nginx:1@sha256:12 of https://a.lan`: `"mysql": not found; pull nginx:1@sha256:12 of https://a.lan`,
	} {
		var out strings.Builder
		log := logrus.New()
		log.SetOutput(&out)
		log.SetFormatter(&logrus.TextFormatter{DisableQuote: true})
		log.AddHook(sanitize.LogHook{})
		log.WithError(errors.New(text)).WithField("why", text).Warn(text)

		if got := out.String(); strings.Contains(got, "MARK") || strings.Count(got, kept) != 3 {
			t.Errorf("%s: got %s, want %q three times, and no marker", text, got, kept)
		}
	}
}

func TestProgram(t *testing.T) {
	for line, want := range map[string]string{"": "", "/bin/mysql|-pMARK": "/bin/mysql", "mysql -pMARK": "mysql", "PGPW=MARK|psql": "PGPW"} {
		if got := sanitize.Program(strings.Split(line, "|")); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

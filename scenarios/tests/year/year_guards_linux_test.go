package year

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api"
)

var serviceWrite = regexp.MustCompile(`orch (?:update|run .*--name) ([abc])\b`)

// domainDice returns the source of the domains of a year's step i. No other draw depends on it.
func (y *year) domainDice(i uint64) dice {
	const stream = 7 << 32 // beyond those of the steps
	return dice{Rand: rand.New(rand.NewPCG(y.seed, stream+i))}
}

// withDomains gives domains to some of the services that steps write. They lead elsewhere, since the tasks of a year need not listen.
// Only the paths of door.lan are visited.
func (d dice) withDomains(steps string) string {
	const site = " --domain ${1}.lan,to=https://192.0.2.1"
	const door = " --domain door.lan/${1},http,redirect=inside.lan"
	const open = ",allow=all" // without it, a write after one with a rule is refused
	domains := d.of("", site+open, site+",tls"+open+",header=Server:", site+",allow=private",
		site+open+" --domain ${1}.lan/admin,to=http://192.0.2.2,strip,allow=10.0.0.0/8")
	if domains != "" {
		domains += d.of("", door+open, door+",auth=users", door+",auth=users")
	}
	return serviceWrite.ReplaceAllString(steps, "${0}"+domains)
}

// storePasswords creates the secret of the protected domains, and turns their check on.
func (y *year) storePasswords() {
	hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
	if err == nil {
		_, err = y.asked().Agent.SetSecret(context.Background(), "users", append([]byte("ann:"), hash...), api.SecretOptions{})
	}
	if err != nil {
		y.report(checkScript, "cannot store the passwords: %v", err)
	}
	y.protected = map[string]time.Time{}
}

// checkGuarded visits the paths of door.lan without a password. A path that all machines have protected has to stay closed on each machine
// that is up to date, until a command names it without the guard.
func (y *year) checkGuarded() {
	if y.protected == nil {
		return
	}

	lately := time.Now().Add(-10 * time.Second)
	for _, service := range serviceNames {
		path := "door.lan/" + service
		if y.mayHaveOpened(path, y.protected[path]) {
			delete(y.protected, path)
		}

		allAsk := y.calmSince(lately)
		for _, m := range y.machines {
			if m.gone || m.Agent == nil || m.Agent.Dead() || m.troubledSince(lately) {
				continue
			}

			status := m.Agent.Visit("http://" + path)
			allAsk = allAsk && status == http.StatusUnauthorized
			if _, isProtected := y.protected[path]; isProtected && status == http.StatusPermanentRedirect {
				y.report(checkGuarded, "%s serves %s without a password", m, path)
			}
		}
		if allAsk {
			y.protected[path] = time.Now()
		}
	}
}

// mayHaveOpened reports whether a command that has run since then has asked for the path without a password.
func (y *year) mayHaveOpened(path string, since time.Time) bool {
	isOpen := func(domain string) bool { return strings.HasPrefix(domain, path) && !strings.Contains(domain, "auth=") }
	return slices.ContainsFunc(y.history, func(c *call) bool {
		return !c.ended.Before(since) && slices.ContainsFunc(c.values("--domain"), isOpen)
	})
}

func TestScriptWithARollbackToAnOpenDomain(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		const door = "--domain door.lan/a,http,redirect=inside.lan"
		y.storePasswords()
		y.do("orch run --name a %s a:1", door).want(0)
		y.do("orch update a %s,auth=users", door).want(0)
		y.do("wait 30s")
		y.expect("the path is protected", func() bool { return len(y.protected) == 1 })
		y.do("orch update a --domain other.lan,redirect=inside.lan").want(0)
		y.do("orch rollback a 1").want(0, "keeps the current access rules")
	})
}

// domainsDiffer names a domain that c has asked for and j lacks, or a guard that j has lost although c names no domain. It returns ""
// if there is none.
func (y *year) domainsDiffer(c *call, j api.Job) string {
	if !y.calmSince(c.began) { // earlier writes may arrive
		return ""
	}
	for _, text := range c.values("--domain") {
		if j.RolledBack == nil && !slices.ContainsFunc(j.Domains, func(d api.Domain) bool { return d.String() == text }) {
			return fmt.Sprintf("%s has the domains %v", j.Name, j.Domains)
		}
	}
	for _, was := range c.before.job(j.Name).Domains {
		if is, served := api.MatchDomain(j.Domains, was.Name, was.Path); served && was.Guarded() && !is.Guarded() && !c.has("--domain") {
			return fmt.Sprintf("%s has lost the guard of %v", j.Name, was)
		}
	}
	return ""
}

func TestScriptWithAGuardAndAnAbsentMachine(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		const site = "--domain a.lan,to=http://192.0.2.1"
		y.do("m1: orch run --name a --constraint node.hostname!=m3 %s a:1", site).want(0)
		y.play("crash m3\nwait 30s")
		y.do("m1: orch update a --image a:2 %s,allow=private", site).want(0)
		y.play("boot m3\nwait 30s")
		y.do("m3: orch rollback a").want(0, "keeps the current access rules")
		y.wantEventually("m2: orch domain ls", 0, "http://192.0.2.1 (allow)")
	})
}

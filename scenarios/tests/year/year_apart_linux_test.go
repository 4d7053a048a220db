package year

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

const checkApart check = "apart" // services of one group share a machine only with an alert

// hasGroups reports whether the year puts jobs into an anti-affinity group.
func (y *year) hasGroups() bool { return y.seed%5 == 3 }

// withGroup puts the jobs that steps create into the group.
func withGroup(steps string) string {
	return strings.ReplaceAll(steps, "orch run --name ", "orch run --apart g --name ")
}

// drawGroup adds running jobs to the group. It has its own random numbers, so that the other steps
// of a seed stay the same.
func (y *year) drawGroup(step uint64) {
	if y.hasGroups() && step%4 == 3 {
		d := y.dice(rand.New(rand.NewPCG(y.seed, 1<<44+step)))
		y.play("orch update " + d.anyJob() + " --apart g")
	}
}

// checkGroups ends all faults, and waits until the services of a group are apart or have an alert.
func (y *year) checkGroups() {
	y.finish()
	if !y.allReady() {
		return
	}

	var pair []string
	isExplained := func() bool {
		pair = y.unreportedPair()
		return pair == nil
	}
	if !y.until(settleLimit, isExplained) {
		y.report(checkApart, "%s share a machine without an alert", strings.Join(pair, " and "))
	}
}

// unreportedPair returns two services of one group that share a machine without an alert, or nil.
func (y *year) unreportedPair() []string {
	alerts, _ := y.alerts()
	services := where(y.viewOf(y.asked()).jobs, func(j api.Job) bool {
		isReported := slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertNotApart && a.Job == j.Name })
		return serves(j) && j.Apart != "" && !isReported
	})

	for _, m := range y.those((*machine).reachable) {
		byGroup := map[api.ApartGroup]string{}
		for _, j := range where(services, func(j api.Job) bool { return len(m.running(j.Name)) > 0 }) {
			if other := byGroup[j.ApartGroup()]; other != "" {
				return []string{other, j.Name}
			}
			byGroup[j.ApartGroup()] = j.Name
		}
	}
	return nil
}

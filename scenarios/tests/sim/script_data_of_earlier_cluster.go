package sim

import (
	"math/rand/v2"
	"time"
)

// This script begins with two hosts on which an earlier cluster has left a volume: one with the last data, and one with older ones. The
// task must wait until a user has deleted those, and then find the others.
var _ = register(Script{
	Name: "data-of-earlier-cluster",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, dataStay: true}
		order := rng.Perm(p.Nodes)
		p.add(at, order[0], "leavedata", 0)
		p.add(at+time.Second, order[1], "leavedata", 0)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "submit", "vault", 1)
		p.add(at+20*time.Second, order[0], "deletedata", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"leavedata":  leaveData,
		"deletedata": deleteData,
	},
})

// deleteData removes the volume that leaveData has created.
func deleteData(_ *Sim, h *host, _ Step) { delete(h.engine.volumes, "vault") }

// leaveData gives a host the volume "vault" from an earlier cluster, with newer data than any other host has.
func leaveData(s *Sim, h *host, _ Step) {
	s.madeVolumes++
	h.engine.volumes["vault"] = volume{incarnation: 1, data: s.madeVolumes}
	s.contents["vault"] = s.madeVolumes
}

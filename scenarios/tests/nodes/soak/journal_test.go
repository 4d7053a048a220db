package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// said returns a job as a node answers with it.
func said(incarnation, version, replicas int, spec string) *api.Job {
	j := api.NewJob()
	j.Name, j.ID, j.Generation = "web-1", fmt.Sprintf("web-1-%d", incarnation), uint64(version)
	j.ETag, j.Replicas = fmt.Sprintf("%d-%d-%s", incarnation, version, spec), replicas
	j.Env[specVar] = spec
	return &j
}

// unsure returns the claim of a request without an answer.
func unsure(j *api.Job) claim {
	c := claimOf(j)
	c.etag = ""
	return c
}

func TestJournal(t *testing.T) {
	v1, v2, v2other, v3 := said(1000, 1, 2, "a"), said(1000, 2, 3, "a"), said(1000, 2, 4, "b"), said(1000, 3, 1, "a")
	again := said(2000, 1, 2, "c")
	gone := claim{gone: true, incarnation: 1000, version: 3}
	create := unsure(again)
	create.incarnation = 0
	type step func(*journal)
	acked := func(c claim) step { return func(jn *journal) { jn.acknowledged("web-1", c, true, time.Now()) } }
	ack := func(j *api.Job) step { return acked(claimOf(j)) }
	onFew := func(j *api.Job) step {
		return func(jn *journal) { jn.acknowledged("web-1", claimOf(j), false, time.Now()) }
	}
	doubt := func(c claim) step { return func(jn *journal) { jn.doubted("web-1", c) } }
	see := func(jn *journal) { jn.seen("web-1", again) }
	spread := func(jn *journal) { jn.spread(time.Now().Add(time.Hour)) }
	destroy := (*journal).destroyed
	three, two, threeAgain, five := said(1000, 1, 3, "a"), said(1000, 2, 2, "a"), said(1000, 3, 3, "a"), said(2000, 2, 5, "c")
	type jobs = []*api.Job // nil is a job that does not exist
	tests := map[string]struct {
		steps   []step
		ok, bad jobs
	}{
		"nothing was asked":              {nil, jobs{nil}, jobs{v1}},
		"acknowledged":                   {[]step{ack(v1)}, jobs{v1}, jobs{nil, v2}},
		"the first of two is not enough": {[]step{ack(v1), ack(v2)}, jobs{v2}, jobs{nil, v1, v2other}},
		"no answer: either":              {[]step{ack(v1), doubt(unsure(v2))}, jobs{v1, v2}, jobs{nil, v2other}},
		"no answer: but not what it was before": {[]step{ack(three), ack(two), doubt(unsure(threeAgain))},
			jobs{two, threeAgain}, jobs{nil, three}},
		"the same version may win": {[]step{ack(v1), doubt(unsure(v2)), ack(v2other)}, jobs{v2, v2other}, jobs{nil, v1}},
		"an older version loses":   {[]step{ack(v1), doubt(unsure(v2)), ack(v3)}, jobs{v3}, jobs{nil, v1, v2}},

		"removed": {[]step{ack(v1), doubt(unsure(v2)), acked(gone)}, jobs{nil}, jobs{v1, v2}},
		"a removal without an answer holds for its life": {[]step{ack(v1), doubt(gone), ack(v3)}, jobs{nil, v3}, jobs{v1}},
		"and not for the next": {[]step{ack(v1), doubt(gone), acked(gone), ack(again)},
			jobs{again}, jobs{nil, v1}},
		"a creation without an answer may come late": {[]step{doubt(create), ack(v1)}, jobs{v1, again}, jobs{nil}},
		"and once it is seen it has its place":       {[]step{doubt(create), see, ack(five)}, jobs{five}, jobs{nil, again}},

		"on too few disks, none of which was lost": {[]step{ack(v1), onFew(v2)}, jobs{v2}, jobs{nil, v1}},
		"on too few disks, and one was lost":       {[]step{ack(v1), onFew(v2), onFew(v3), destroy}, jobs{v1, v2, v3}, jobs{nil}},
		"on enough disks by the time one was lost": {[]step{ack(v1), onFew(v2), spread, destroy}, jobs{v2}, jobs{nil, v1}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			jn := newJournal([]string{"web-1"})
			for _, do := range tt.steps {
				do(jn)
			}
			for _, j := range tt.ok {
				if err := jn.judge("web-1", j); err != nil {
					t.Errorf("%v, want that to be right", err)
				}
			}
			for _, j := range tt.bad {
				if err := jn.judge("web-1", j); err == nil {
					t.Errorf("%s is said to be right; it may be %v", wantOf(j), jn.may("web-1"))
				}
			}
		})
	}
	if err := newJournal(nil).judge("web-1", v1); err == nil {
		t.Error("a job that nobody asked for is said to be right")
	}
}

package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
)

// How long answers are used again.
const (
	nodesKeep    = time.Minute     // those of the nodes, without a refresh
	registryKeep = time.Hour       // those of a registry, without a refresh
	refreshKeep  = 2 * time.Second // those of a registry in any case, so that a loop in a script does not hammer it
)

// Limits of one round of questions.
const (
	registriesTime   = 20 * time.Second
	registriesAtOnce = 8
)

var errNoTime = errors.New("timed out waiting for other registries")

// Sources is whom a Checker asks.
type Sources struct {
	Nodes    func(context.Context) Stock
	Registry func(ctx context.Context, image string) (digest string, err error)
}

// A Checker finds outdated jobs, and remembers what it has found. It asks only when it is asked, and is safe for concurrent use.
type Checker struct {
	life    context.Context
	sources Sources

	turn    chan struct{}       // held during a round, which alone uses answers
	answers map[question]answer // of the registries

	mu       sync.Mutex // guards the fields below
	verdicts map[version]api.JobImage
	missing  []api.SilentNode
	checked  time.Time // when the last round ended
}

// A question is what a registry is asked about. It is a new one when a job has got another digest, which an earlier answer may be
// older than.
type question struct{ image, running string }

// A version is a job as far as its verdict depends on it.
type version struct{ job, project, image, digest, pull string }

func (j Job) version() version { return version{j.Name, j.Project(), j.Image, j.Digest, j.Pull} }

// NewChecker returns a Checker whose questions in the background end with life.
func NewChecker(life context.Context, sources Sources) *Checker {
	return &Checker{life: life, sources: sources, turn: make(chan struct{}, 1)}
}

// Refresh asks the nodes and the registries about jobs, which are all that have a tag.
func (c *Checker) Refresh(ctx context.Context, jobs []Job) (api.ImageReport, error) {
	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return api.ImageReport{}, ctx.Err()
	}
	defer func() { <-c.turn }()
	c.round(ctx, jobs, refreshKeep)
	report, _ := c.report(jobs)
	return report, ctx.Err()
}

// Remembered returns at once what is known of jobs, which are all that have a tag. If that is not all or not recent, it begins to ask.
func (c *Checker) Remembered(jobs []Job) api.ImageReport {
	report, isFresh := c.report(jobs)
	if isFresh || len(jobs) == 0 {
		return report
	}
	select {
	case c.turn <- struct{}{}:
		go func() {
			defer func() { <-c.turn }()
			c.round(c.life, jobs, registryKeep)
		}()
	default: // a round is under way
	}
	return report
}

// report returns the last verdicts on jobs. IsFresh says that there is a recent one for each.
func (c *Checker) report(jobs []Job) (report api.ImageReport, isFresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	report = api.ImageReport{Jobs: []api.JobImage{}, Missing: append([]api.SilentNode{}, c.missing...)}
	isFresh = time.Since(c.checked) < nodesKeep
	for _, j := range jobs {
		verdict, ok := c.verdicts[j.version()]
		if !ok {
			verdict, isFresh = j.blank(), false
		}
		report.Jobs = append(report.Jobs, verdict)
	}
	return report, isFresh
}

// round replaces the verdicts, unless ctx ends. It asks the registries what they have not answered within keep.
func (c *Checker) round(ctx context.Context, jobs []Job, keep time.Duration) {
	stock, at := c.sources.Nodes(ctx), time.Now().UTC()
	var comparisons []comparison
	var questions []question
	for _, j := range jobs {
		one := stock.compare(j)
		comparisons = append(comparisons, one)
		if origins := one.originQuestions(); one.needsRegistry() || len(origins) > 0 {
			questions = append(questions, one.question())
			questions = append(questions, origins...)
		}
	}

	answers := c.ask(ctx, questions, keep)
	if ctx.Err() != nil {
		return
	}

	verdicts := map[version]api.JobImage{}
	for _, one := range comparisons {
		verdicts[one.job.version()] = one.verdict(answers, at)
	}

	maps.DeleteFunc(answers, func(_ question, a answer) bool { return errors.Is(a.err, errNoTime) })
	c.answers = answers
	c.mu.Lock()
	defer c.mu.Unlock()
	c.verdicts, c.missing, c.checked = verdicts, stock.Missing, time.Now()
}

func (c comparison) question() question {
	ids := []string{c.job.Digest}
	if c.job.Digest == "" {
		for _, h := range c.running {
			ids = append(ids, h.ID)
		}
	}
	return question{c.job.Image, fmt.Sprint(sortedSet(ids))}
}

// ask returns an answer to each question: the remembered one if that is younger than keep. It asks about each image once.
func (c *Checker) ask(ctx context.Context, questions []question, keep time.Duration) map[question]answer {
	ctx, cancel := context.WithTimeout(ctx, registriesTime)
	defer cancel()
	fresh := map[string]*answer{} // by image
	var asking errgroup.Group
	asking.SetLimit(registriesAtOnce)
	for _, q := range questions {
		if time.Since(c.answers[q].at) < keep || fresh[q.image] != nil {
			continue
		}
		a := &answer{err: errNoTime}
		fresh[q.image] = a
		asking.Go(func() error {
			if ctx.Err() == nil {
				a.at = time.Now().UTC()
				a.digest, a.err = c.sources.Registry(ctx, q.image)
			}
			return nil
		})
	}
	_ = asking.Wait() // the errors are in the answers
	answers := map[question]answer{}
	for _, q := range questions {
		answers[q] = c.answers[q]
		if a := fresh[q.image]; a != nil {
			answers[q] = *a
		}
	}
	return answers
}

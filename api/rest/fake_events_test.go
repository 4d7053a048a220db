package rest_test

import (
	"cmp"
	"context"

	"github.com/exitae337/orchestergo/api"
)

// feed passes on what is kept and then, if it is to follow, what comes from more until that is closed.
func feed[T any](ctx context.Context, kept []T, follow bool, more <-chan T, each func(T) error) error {
	for _, v := range kept {
		if err := each(v); err != nil {
			return err
		}
	}
	for follow && more != nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case v, ok := <-more:
			if !ok {
				return nil
			}
			if err := each(v); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *fake) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) (err error) {
	if err := f.call("logs ", names); err != nil {
		return err
	}
	defer func() { f.logEnded <- err }()
	for _, name := range names {
		if err := refused["task "+name]; err != nil && !api.ValidJobName(name) {
			return err
		}
	}
	f.mu.Lock()
	f.logOpts = o
	lines, follow, logErr := f.lines, f.follow, f.logErr
	f.mu.Unlock()
	return cmp.Or(feed(ctx, lines, o.Follow, follow, each), logErr)
}

func (f *fake) Events(ctx context.Context, filter api.EventFilter, each func(api.Event) error) error {
	if err := f.call("events"); err != nil {
		return err
	}
	f.mu.Lock()
	f.wanted = append(f.wanted, filter)
	kept, happens := f.events, f.happens
	f.mu.Unlock()
	return feed(ctx, kept, filter.Follow, happens, each)
}

func (f *fake) WaitJob(ctx context.Context, name string, goal api.Goal) (api.Job, bool, error) {
	if err := f.call("wait ", name, " ", goal); err != nil {
		return api.Job{}, false, err
	}
	job, err := f.get(name)
	if err != nil || !f.inVain.Load() {
		return job, err == nil, err
	}
	<-ctx.Done()
	return job, false, nil
}

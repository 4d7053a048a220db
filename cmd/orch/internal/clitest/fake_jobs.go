package clitest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func (f *Fake) Find(name string) (int, error) {
	for i, j := range f.JobList {
		if j.Name == name {
			return i, nil
		}
	}
	return 0, api.Errorf(api.JobNotFound, "there is no job %s", name)
}

func (f *Fake) Submit(_ context.Context, job api.Job, _ api.WriteOptions) (api.Written, error) {
	if f.Err != nil {
		return api.Written{}, f.Err
	}
	f.Mu.Lock()
	if i, err := f.Find(job.Name); err == nil {
		defer f.Mu.Unlock()
		return api.Written{}, &api.Error{Code: api.JobExists, Detail: "a job of that name is there", Current: &f.JobList[i]}
	}
	job.Generation, job.Status = 1, waiting(job)
	f.JobList = append(f.JobList, job)
	f.Mu.Unlock()
	f.did("submit %s", job.Name)
	return api.Written{Job: job, Disks: f.Disks, Wanted: 3}, nil
}

// checkMatch checks If-Match for the job with that index, after somebody else may have changed it.
func (f *Fake) checkMatch(i int, o api.WriteOptions) error {
	if f.BeforePut != nil {
		f.BeforePut(&f.JobList[i])
	}
	if current := f.JobList[i]; !o.Meets(current.ETag) {
		return &api.Error{Code: api.Stale, Detail: "it is another", Current: &current}
	}
	return nil
}

// Put replaces a job. The ETag of generation 2 is "2-x".
func (f *Fake) Put(_ context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	if f.OnPut != nil {
		return f.OnPut(job, o), nil
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	i, err := f.Find(job.Name)
	if err != nil {
		return api.Written{}, err
	}
	f.Calls = append(f.Calls, fmt.Sprintf("put %s if %s", job.Name, o.IfMatch))
	if err := f.checkMatch(i, o); err != nil {
		return api.Written{}, err
	}
	job.Generation = f.JobList[i].Generation + 1
	job.ETag = fmt.Sprintf("%d-x", job.Generation)
	job.Template = job.TemplateHash(0)
	job.Status = f.JobList[i].Status
	f.JobList[i] = job
	return api.Written{Job: job, Disks: f.Disks, Wanted: 3}, nil
}

// Plan finds a node for the first task only.
func (f *Fake) Plan(_ context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	if _, err := f.Find(job.Name); err == nil && create {
		return job, api.Errorf(api.JobExists, "a job of that name is there")
	} else if err != nil && o.IfMatch != "" {
		return job, api.Errorf(api.Stale, "it is not there")
	} else if job.Name == f.Differs {
		return job, api.Errorf(api.VolumeDiffers, "volume shop_data exists, and cannot be changed").WithHint("keep what it has")
	} else if job.Name == f.Forbidden {
		return job, api.Errorf(api.Forbidden, "the token cannot change job %s", job.Name)
	}
	job.Status = waiting(job)
	job.Plan = &api.Plan{Action: "create", Data: []api.PlanData{}, Slots: []api.PlanSlot{
		{Task: "web.0", Action: "create", Node: "12D3KooWhome", NodeName: "home", Score: 0.87125},
		{Task: "web.1", Action: "create", Reason: "home: no room"},
	}[:min(job.Replicas, 2)]}
	for _, find := range f.Finds {
		if job.Mounts(find.Source) {
			job.Plan.Data = append(job.Plan.Data, find)
		}
	}
	return job, nil
}

// waiting returns the status of a new job, which has one only if it waits for its first run.
func waiting(job api.Job) *api.Status {
	if job.Schedule == "" {
		return nil
	}
	return &api.Status{State: api.JobScheduled, NextRun: new(Base.Add(7*time.Hour + 20*time.Minute))}
}

func (f *Fake) History(context.Context, string) ([]api.Generation, error) {
	return []api.Generation{
		{Generation: 4, ETag: "4-9f3ac1d2", ID: "web-7", State: "current", Writer: "12D3KooWhome",
			WriterName: "home", Time: Base.Add(-time.Hour), Image: "nginx:2", Digest: "sha256:" + strings.Repeat("9f", 32),
			Replicas: 3, Changed: []string{"env", "image"}},
		{Generation: 4, ETag: "4-00000001", ID: "web-7", State: "void", Writer: "12D3KooWvps1",
			WriterName: "vps1", Time: Base.Add(-time.Hour), Image: "nginx:1", Replicas: 9, Changed: []string{"replicas"}},
		{Generation: 3, ETag: "3-abcdabcd", ID: "web-7", State: "replaced", Time: Base.Add(-2 * time.Hour),
			Image: "nginx:1", Replicas: 3, Changed: []string{}},
	}, f.Err
}

func (f *Fake) Generation(ctx context.Context, name, which string) (api.Job, error) {
	job, err := f.Job(ctx, name)
	job.Image = "nginx:" + which
	return job, err
}

func (f *Fake) Jobs(context.Context) ([]api.Job, error) {
	if f.Err != nil {
		return nil, f.Err
	}
	return f.JobList, nil
}

func (f *Fake) Job(_ context.Context, name string) (api.Job, error) {
	if f.Err != nil {
		return api.Job{}, f.Err
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	i, err := f.Find(name)
	if err != nil {
		return api.Job{}, err
	}
	return f.JobList[i], nil
}

// write changes a job and records the call.
func (f *Fake) write(name, what string, change func(*api.Job)) (api.Written, error) {
	if f.Err != nil {
		return api.Written{}, f.Err
	}
	f.Mu.Lock()
	i, err := f.Find(name)
	if err != nil {
		f.Mu.Unlock()
		return api.Written{}, err
	}
	change(&f.JobList[i])
	w := api.Written{Job: f.JobList[i], Disks: f.Disks, Wanted: 3}
	f.Mu.Unlock()
	f.did("%s %s", what, name)
	return w, nil
}

func (f *Fake) Remove(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	w, err := f.write(name, "remove", func(*api.Job) {})
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if i, missing := f.Find(name); err == nil && missing == nil {
		f.JobList = append(f.JobList[:i:i], f.JobList[i+1:]...)
	}
	return w, err
}

func (f *Fake) Scale(_ context.Context, name string, n int, o api.WriteOptions) (api.Written, error) {
	if i, err := f.Find(name); err == nil {
		if err := f.checkMatch(i, o); err != nil {
			return api.Written{}, err
		}
	}
	return f.write(name, fmt.Sprintf("scale to %d", n), func(j *api.Job) { j.Replicas = n })
}

func (f *Fake) Stop(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "stop", func(j *api.Job) { j.Status = &api.Status{State: api.JobStopped} })
}

func (f *Fake) Restart(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "restart", func(j *api.Job) { j.Status = nil })
}

func (f *Fake) WaitJob(ctx context.Context, name string, goal api.Goal) (api.Job, bool, error) {
	i, err := f.Find(name)
	if err != nil {
		return api.Job{}, false, err
	}
	if j := f.JobList[i]; j.Status != nil && string(j.Status.State) == string(goal) {
		return j, true, nil
	}
	<-ctx.Done()
	return f.JobList[i], false, nil
}

func (f *Fake) Services(context.Context) ([]api.NamedService, error) { return f.ServiceList, f.Err }

func (f *Fake) NamedService(_ context.Context, name string) (api.NamedService, error) {
	return api.FindService(f.ServiceList, name)
}

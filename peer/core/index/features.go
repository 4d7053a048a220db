package index

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Feature is a property by which the index lists jobs, so that a rule for a few jobs does not
// search all of them. A removed job has no features.
type Feature int

// The features. Each may depend only on the job's record.
var (
	Current   = newFeature(func(*record.Job) bool { return true })
	Global    = newFeature(func(j *record.Job) bool { return j.Lifecycle().Global })
	Scheduled = newFeature(func(j *record.Job) bool { return j.Lifecycle().Scheduled })
	Secrets   = newFeature(func(j *record.Job) bool { return len(j.Spec.Secrets) > 0 })
	Volumes   = newFeature(func(j *record.Job) bool { return len(j.Spec.Volumes) > 0 })
	Copies    = newFeature(func(j *record.Job) bool { return j.Spec.Copies != 0 })
	Ports     = newFeature(func(j *record.Job) bool { return len(j.Spec.Ports) > 0 })
	Domains   = newFeature(func(j *record.Job) bool { return len(j.Spec.Domains) > 0 })
	Apart     = newFeature(func(j *record.Job) bool { return j.Spec.Apart != "" })
	PreStart  = newFeature(func(j *record.Job) bool { return j.Spec.Labels[api.LabelPreStartOf] != "" })

	Autoscaled = newFeature(func(j *record.Job) bool { return j.IsAutoscaled() && !j.Stopped })

	SeveralTasks = newFeature(func(j *record.Job) bool { return j.Replicas() > 1 })
	LowPriority  = newFeature(func(j *record.Job) bool { return j.Spec.Priority < 0 })
)

// featureTests has the function that detects each Feature.
var featureTests []func(*record.Job) bool

func newFeature(test func(*record.Job) bool) Feature {
	featureTests = append(featureTests, test)
	return Feature(len(featureTests) - 1)
}

// With returns the jobs that have a feature, by name. Two results are equal (==) only if none of
// these jobs has changed in between.
func (x *Index) With(feature Feature) Map[*record.Job] { return x.byFeature[feature] }

// JobsWith lists the jobs that have a feature, sorted by name.
func (x *Index) JobsWith(feature Feature) []*record.Job {
	jobs := make([]*record.Job, 0, x.CountWith(feature))
	return slices.AppendSeq(jobs, x.With(feature).Values())
}

// CountWith returns the number of jobs that have a feature.
func (x *Index) CountWith(feature Feature) int { return x.With(feature).Len() }

// setFeatures lists a job under exactly the features that it has. The job may be nil.
func (x *Index) setFeatures(name string, job *record.Job) {
	x.byFeature = slices.Clone(x.byFeature) // snapshots share the list
	exists := job != nil && !job.Removed
	for feature, has := range featureTests {
		if exists && has(job) {
			x.byFeature[feature].Set(name, job)
		} else {
			x.byFeature[feature].Delete(name)
		}
	}
}

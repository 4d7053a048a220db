package jobview

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// TaskQueries returns a query for each combination of jobs, nodes and states, since
// the API takes one of each.
func TaskQueries(jobs, nodes, states []string, all bool) []api.TaskFilter {
	queries := []api.TaskFilter{{All: all}}
	split := func(values []string, set func(*api.TaskFilter, string)) {
		var more []api.TaskFilter
		for _, v := range values {
			for _, q := range queries {
				set(&q, v)
				more = append(more, q)
			}
		}
		if len(values) > 0 {
			queries = more
		}
	}
	split(states, func(q *api.TaskFilter, v string) { q.State = api.TaskState(v) })
	split(nodes, func(q *api.TaskFilter, v string) { q.Node = v })
	split(jobs, func(q *api.TaskFilter, v string) { q.Job = v })
	return queries
}

// ReadTasks lists the tasks that any of queries selects, by job and index.
func ReadTasks(ctx context.Context, c console.Client, queries []api.TaskFilter) (output.List[api.Task], error) {
	list, err := readUnsorted(ctx, c, queries)
	slices.SortStableFunc(list.Items, func(a, b output.Item[api.Task]) int { return byIndex(a.Value, b.Value) })
	return list, err
}

// readUnsorted makes one list of the answers to all queries. A job or node that does not
// exist is an error.
func readUnsorted(ctx context.Context, c console.Client, queries []api.TaskFilter) (output.List[api.Task], error) {
	var all output.List[api.Task]
	for _, q := range queries {
		if q.Node != "" {
			node, err := c.Node(ctx, q.Node)
			if err != nil {
				return all, err
			}
			q.Node = string(node.ID)
		}

		one, err := console.ReadList[api.Task](ctx, c, tasksPath(q), nil)
		if err == nil {
			err = JobExists(ctx, c, q.Job, len(one.Items))
		}
		if err != nil || len(queries) == 1 {
			return one, err
		}
		all.Items = append(all.Items, one.Items...)
	}
	return all, nil
}

// JobExists returns the error from reading the named job if found, the number of its tasks, is 0. That tells a job without tasks
// from one that does not exist. It returns nil if job is "".
func JobExists(ctx context.Context, c console.Client, job string, found int) error {
	if found > 0 || job == "" {
		return nil
	}
	_, err := c.Job(ctx, job)
	return err
}

func tasksPath(f api.TaskFilter) string {
	q := url.Values{}
	for key, value := range map[string]string{"job": f.Job, "node": f.Node, "state": string(f.State)} {
		if value != "" {
			q.Set(key, value)
		}
	}
	if f.All {
		q.Set("all", "true")
	}
	return strings.TrimSuffix("/v1/tasks?"+q.Encode(), "?")
}

// byIndex orders tasks by job, index and epoch, so that web.2 comes before web.10.
func byIndex(a, b api.Task) int {
	return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Epoch, b.Epoch))
}

package change

import (
	"path"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// settleSchedule gives the schedule of spec, which replaces old or nil, the form that is stored. It refuses the zone of
// the machine, which differs between nodes, unless the job has that already.
func settleSchedule(spec, old *api.Job) error {
	spec.Schedule = record.SundayAsZero(spec.Schedule)
	if strings.EqualFold(path.Base(spec.TimeZone), "localtime") && (old == nil || old.TimeZone != spec.TimeZone) {
		return &api.Error{Code: api.Invalid, Detail: "the job is not valid", Fields: []api.FieldError{
			{Pointer: "#/time_zone", Detail: "localtime can be another zone on each node: write one such as Europe/Berlin"},
		}}
	}
	return nil
}

package warnings

import (
	"reflect"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// dataEffects warns of the tasks that would miss their newest data.
func (w Write) dataEffects() (warnings []api.Warning) {
	keepsMounts := w.Old != nil && reflect.DeepEqual(w.Old.Spec.Volumes, w.Next.Spec.Volumes)
	if w.Next.Removed || len(w.Next.Spec.Volumes) == 0 || keepsMounts {
		return nil
	}

	codes := map[api.DataEffect]api.WarningCode{api.DataOther: api.WarnOtherData, api.DataBarred: api.WarnDataBarred}
	for _, data := range volumes.Preview(w.World(), w.Next) {
		if code := codes[data.Effect]; code != "" {
			warnings = append(warnings, api.Warning{Code: code, Subject: data.Source, Detail: data.Detail, Hint: data.Hint})
		}
	}
	return warnings
}

package jobspec

import (
	"fmt"
	"regexp"

	"github.com/exitae337/orchestergo/api"
)

// builtTag matches the end of the name that orch deploy gives an image which it has built: a prefix of its ID.
var builtTag = regexp.MustCompile(`:[0-9a-f]{12}$`)

// UnpinnedWarning returns the warning for a rollback of the job now to its version old, if that starts tasks of an image which only a tag
// names. Otherwise it returns "".
func UnpinnedWarning(old, now api.Job) string {
	built := old.Pull == "never" && builtTag.MatchString(old.Image)
	if old.Digest != "" || !old.CanPin() || built || old.TemplateHash(0) == now.TemplateHash(0) {
		return ""
	}
	return fmt.Sprintf("%s will use the image currently tagged %s, because no digest was recorded. "+
		"The tag may now point to a newer image", old.Name, old.Image)
}

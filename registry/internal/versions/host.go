package versions

import "github.com/muster-cloud/muster/model"

func encodeHosts(View, *model.ProjectVersion) []byte { return nil }

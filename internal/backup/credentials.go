package backup

import (
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/muster-cloud/muster/model"
)

// metadataTime limits a request to the metadata service.
const metadataTime = 5 * time.Second

// chooseCredentials returns the source of keys for the setting credentials of a bucket's URL. The metadata service is
// asked only on request: outside a cloud, any neighbour could answer at its address.
func chooseCredentials(setting string) (*credentials.Credentials, error) {
	switch setting {
	case "":
		sources := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
		return credentials.NewChainCredentials(sources), nil
	case "instance-role":
		direct := &http.Transport{DisableKeepAlives: true} // a proxy would get its own role
		return credentials.New(&credentials.IAM{
			Endpoint: strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"),
			Client:   &http.Client{Transport: direct, Timeout: metadataTime},
		}), nil
	}
	return nil, model.Errorf(model.Invalid, "the setting credentials can only be instance-role: "+
		"give keys as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
}

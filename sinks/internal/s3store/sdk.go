package s3store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"forebay/internal/base/auth/awsauth"
	"forebay/internal/base/setting"
)

// sdkTimeout bounds one walk along the SDK's chain, which may take several requests.
const sdkTimeout = 3 * askTimeout

// fromSDK asks the chain of Amazon's SDK.
func (s *source) fromSDK(ctx context.Context) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, sdkTimeout)
	defer cancel()
	c, own := s.settings, s.configuredKeys()
	table := &setting.AWS{
		Region: s.region, Profile: c.Profile,
		AccessKey: own.AccessKeyID, SecretKey: setting.Secret(own.SecretAccessKey), SessionToken: setting.Secret(own.SessionToken),
		RoleARN: c.RoleARN, ExternalID: setting.Secret(s.env.Secret("externalId", c.ExternalID)),
	}
	keys, err := awsauth.Credentials(ctx, table, func(o *sts.Options) {
		if c.STSEndpoint != "" {
			o.BaseEndpoint, o.HTTPClient = &c.STSEndpoint, s.stsClient()
		}
	})
	if errors.Is(err, awsauth.ErrConfig) {
		return credentials.Value{}, err
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("the AWS SDK could not obtain credentials: %s (%w)", adviceLogIn, err)
	}
	s.until = time.Now().Add(profileLife)
	found := keysOf(keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken)
	found.Expiration = keys.Expires
	return found, nil
}

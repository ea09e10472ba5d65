package s3store

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	awskeys "github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"forebay/internal/base/kafkaauth"
)

// sdkTimeout bounds one walk along the SDK's chain, which may take several requests.
const sdkTimeout = 3 * askTimeout

// fromSDK asks the chain of Amazon's SDK. It builds the chain anew, so that changed files count.
func (s *source) fromSDK(ctx context.Context) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, sdkTimeout)
	defer cancel()
	chain, err := s.sdkProvider(ctx)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("reading the configuration of the AWS SDK: %w", err)
	}
	keys, err := kafkaauth.Discreet(chain).Retrieve(ctx)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("the AWS SDK gets no credentials: %s (%w)", adviceLogIn, err)
	}
	s.until = time.Now().Add(profileLife)
	found := keysOf(keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken)
	if keys.CanExpire {
		found.Expiration = keys.Expires
	}
	return found, nil
}

func (s *source) sdkProvider(ctx context.Context) (aws.CredentialsProvider, error) {
	c := s.settings
	options := []func(*config.LoadOptions) error{
		config.WithRegion(s.region), config.WithDefaultRegion("us-east-1"),
		config.WithSharedConfigProfile(c.Profile),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, roleSession)
		}),
	}
	if c.AccessKey != "" {
		k := s.configuredKeys()
		options = append(options, config.WithCredentialsProvider(awskeys.NewStaticCredentialsProvider(k.AccessKeyID, k.SecretAccessKey, k.SessionToken)))
	}
	found, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil || c.RoleARN == "" {
		return found.Credentials, err
	}
	client := sts.NewFromConfig(found, func(o *sts.Options) {
		if c.STSEndpoint != "" {
			o.BaseEndpoint, o.HTTPClient = &c.STSEndpoint, s.stsClient()
		}
	})
	return stscreds.NewAssumeRoleProvider(client, c.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = roleSession
		if id := s.env.Secret("externalId", c.ExternalID); id != "" {
			o.ExternalID = &id
		}
	}), nil
}

package kafkaauth

import (
	"context"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"forebay/internal/base/auth"
	"forebay/internal/base/auth/awsauth"
	"forebay/internal/base/setting"
)

// signForMSK makes a token with AWS's signer library. It has not been tested against a real MSK.
func signForMSK(ctx context.Context, a *setting.AWS) (string, time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, auth.FetchTimeout)
	defer cancel()
	keys, err := awsauth.Credentials(ctx, a)
	if err != nil {
		return "", time.Time{}, err
	}
	token, expires, err := signer.GenerateAuthTokenFromCredentialsProvider(ctx, a.Region, credentials.StaticCredentialsProvider{Value: keys})
	if keys.CanExpire {
		expires = min(expires, keys.Expires.UnixMilli())
	}
	return token, time.UnixMilli(expires), err
}

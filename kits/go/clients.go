package krafttest

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
)

// Properties returns all that confluent-kafka-go needs to connect. With Secure, the user "app" or "admin" logs in with a
// password, and "" has the super user's certificate.
func (c *Cluster) Properties(user string) map[string]string {
	c.t.Helper()
	command := []string{"status", "--properties", "librdkafka"}
	if user != "" {
		command = append(command, "--user", user)
	}
	var properties map[string]string
	c.decode(&properties, command...)
	return properties
}

// ClientConfig is all that franz-go, Sarama or kafka-go needs to connect.
type ClientConfig struct {
	Brokers []string
	// TLS is nil without Secure.
	TLS *tls.Config
	// User and Password are for SCRAM-SHA-512.
	User     string
	Password string
}

// ClientConfig returns the Properties of this user in Go's types.
func (c *Cluster) ClientConfig(user string) ClientConfig {
	c.t.Helper()
	properties := c.Properties(user)
	encryption, err := tlsOf(properties)
	if err != nil {
		c.t.Errorf("cannot read the cluster's certificates: %v", err)
	}
	return ClientConfig{
		Brokers:  strings.Split(properties["bootstrap.servers"], ","),
		TLS:      encryption,
		User:     properties["sasl.username"],
		Password: properties["sasl.password"],
	}
}

func tlsOf(properties map[string]string) (*tls.Config, error) {
	if properties["ssl.ca.location"] == "" {
		return nil, nil
	}
	authority, err := os.ReadFile(properties["ssl.ca.location"])
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if file := properties["ssl.certificate.location"]; file != "" {
		certificate, err := tls.LoadX509KeyPair(file, properties["ssl.key.location"])
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}

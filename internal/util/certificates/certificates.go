// Package certificates makes an authority and the serving certificates and keys that it signs, for servers that a run starts itself.
package certificates

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/netip"
	"time"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// life is how long serving certificates are valid.
const life = 365 * 24 * time.Hour

// Authority signs serving certificates. Its methods are safe for concurrent use.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	// PEM is the bundle that clients verify servers with.
	PEM []byte
}

// NewAuthority makes an authority with a new key. name is its common name.
func NewAuthority(name string) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	ca, err := cert.NewSelfSignedCACert(cert.Config{CommonName: name, NotBefore: notBefore()}, key)
	if err != nil {
		return nil, err
	}
	bundle, err := cert.EncodeCertificates(ca)
	return &Authority{ca, key, bundle}, err
}

// notBefore returns when new certificates become valid. Clocks of virtual machines may be behind.
func notBefore() time.Time { return time.Now().Add(-time.Hour) }

// Serving returns a certificate and its key, both PEM, for a server that is reached by these names and addresses.
func (a *Authority) Serving(names []string, addresses ...netip.Addr) (certificate, key []byte, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "server"}, DNSNames: names, NotBefore: notBefore(), NotAfter: time.Now().Add(life),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, ip := range addresses {
		template.IPAddresses = append(template.IPAddresses, net.IP(ip.AsSlice()))
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, k.Public(), a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("make a serving certificate: %w", err)
	}
	key, err = keyutil.MarshalPrivateKeyToPEM(k)
	return pemBlock("CERTIFICATE", der), key, err
}

// NewSigningKey returns a key pair, both PEM, that tokens of service accounts are signed and verified with.
func NewSigningKey() (private, public []byte, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKIXPublicKey(k.Public())
	if err != nil {
		return nil, nil, err
	}
	private, err = keyutil.MarshalPrivateKeyToPEM(k)
	return private, pemBlock("PUBLIC KEY", der), err
}

func pemBlock(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

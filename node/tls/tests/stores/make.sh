#!/usr/bin/env bash
# Makes the files for connections.rs with keytool and OpenSSL 3.0. Their keys protect nothing.
set -euo pipefail
export LC_ALL=C.UTF-8
here=$(cd "$(dirname "$0")" && pwd)
cd "$(mktemp -d)"
trap 'rm -r "$PWD"' EXIT
new=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
sign=(openssl x509 -req -CA ca.pem -CAkey ca.key -days 36500)
openssl req -x509 "${new[@]}" -days 36500 -subj /CN=authority -keyout ca.key -out ca.pem

# The usual recipe. The key has a password of its own.
store=(-storetype JKS -keystore key.jks -storepass changeit -noprompt)
key=(-alias localhost -keypass of-the-key)
keytool -genkeypair "${store[@]}" "${key[@]}" -keyalg EC -groupname secp384r1 -dname CN=localhost
keytool -certreq "${store[@]}" "${key[@]}" | "${sign[@]}" -extfile <(echo subjectAltName=DNS:localhost) -out signed.pem
keytool -importcert "${store[@]}" -alias CARoot -file ca.pem
keytool -importcert "${store[@]}" "${key[@]}" -file signed.pem
keytool -importcert -storetype JKS -keystore trust.jks -storepass geändert -noprompt -alias CARoot -file ca.pem

# Without extensions the certificate has version 1.
openssl req "${new[@]}" -subj /CN=localhost -keyout old.key | "${sign[@]}" -out old.pem
cat old.key old.pem > version-1.pem
openssl req "${new[@]}" -subj /CN=localhost -keyout old.key | "${sign[@]}" -days -1 -out old.pem
cat old.key old.pem > version-1-expired.pem
# Of other authorities. The first has the name of the trusted one.
for other in forged=authority foreign=stranger; do
  openssl req -x509 "${new[@]}" -days 36500 -subj "/CN=${other#*=}" -keyout ca.key -out ca.pem
  openssl req "${new[@]}" -subj /CN=localhost -keyout old.key | "${sign[@]}" -out old.pem
  cat old.key old.pem > "version-1-${other%=*}.pem"
done
# A client's own certificate, and two that it has signed.
openssl req -x509 "${new[@]}" -days 36500 -subj /CN=client -addext basicConstraints=CA:FALSE -keyout ca.key -out ca.pem
cat ca.key ca.pem > client.pem
openssl req "${new[@]}" -subj /CN=localhost -keyout old.key -out old.csr
{ cat old.key && "${sign[@]}" -in old.csr; } > of-client-1.pem
{ cat old.key && "${sign[@]}" -in old.csr -extfile <(echo subjectAltName=DNS:localhost); } > of-client-3.pem
cp key.jks trust.jks version-1*.pem ./*client*.pem "$here"

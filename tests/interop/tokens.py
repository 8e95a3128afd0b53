"""An identity provider without a server: OpenSSL signs JSON Web Tokens."""

import base64
import json
import re
import time

from harness import run

CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48)}


def encoded(value):
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Provider:
    """One RSA key, and one for each curve. `keys` is the file with their public parts."""

    def __init__(self, directory):
        self.dir, self.keys = directory, directory / "jwks.json"
        self.openssl("genpkey -algorithm RSA -out RSA.key")
        modulus = bytes.fromhex(self.openssl("rsa -in RSA.key -modulus -noout").decode().split("=")[1])
        keys = [{"kid": "RSA", "kty": "RSA", "n": encoded(modulus), "e": "AQAB"}]
        for name, (curve, size) in CURVES.items():
            self.openssl(f"genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{curve} -out {name}.key")
            point = self.openssl(f"pkey -in {name}.key -pubout -outform DER")[-2 * size:]
            keys.append({"kid": name, "kty": "EC", "crv": curve, "x": encoded(point[:size]), "y": encoded(point[size:])})
        self.keys.write_text(json.dumps({"keys": keys}))

    def openssl(self, arguments, **options):
        return run("openssl", *arguments.split(), cwd=self.dir, **options)

    def token(self, algorithm, **claims):
        key, now = algorithm if algorithm in CURVES else "RSA", int(time.time())
        claims = {"iss": "provider", "aud": "kafka", "iat": now, "exp": now + 3600, **claims}
        signed = f"{encoded({'alg': algorithm, 'kid': key})}.{encoded(claims)}"
        padding = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" if algorithm.startswith("PS") else ""
        signature = self.openssl(f"dgst -sha{algorithm[2:]} -sign {key}.key {padding}", input=signed.encode())
        if algorithm in CURVES:
            numbers = re.findall(rb"INTEGER +:(\w+)", self.openssl("asn1parse -inform DER", input=signature))
            signature = b"".join(int(number, 16).to_bytes(CURVES[algorithm][1], "big") for number in numbers)
        return f"{signed}.{encoded(signature)}"

gateways:
- worker
- worker2
token: EXAMPLE
url: http://192.0.2.1:9599

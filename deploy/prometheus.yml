# Add this to the settings of Prometheus. The rules and the dashboard need the job "slct" and the label "cluster".
# For nodes with HTTPS, remove each "#https ".
rule_files: [slct.rules.yml]

scrape_configs:
  - job_name: slct
    scrape_interval: 15s
    # The token of `slct token new prometheus --metrics`.
    authorization: { credentials_file: prometheus.token }
    #https scheme: https
    #https tls_config: { ca_file: /etc/slct/ca.pem }
    static_configs:
      - targets: ["10.0.0.1:8081", "10.0.0.2:8081", "10.0.0.3:8081"]
        labels: { cluster: prod }

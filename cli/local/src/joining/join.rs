//! The new node's side: reads the token, and gets a certificate for a key that is made here.

use kraft_config::NodeConfig;
use kraft_formats::input::{FileLimit, read_text};
use kraft_output::{Failure, command};
use kraft_peer::issuing::{self, Token};
use kraft_tls::verified;

use super::files::{self, PUBLIC};

const VARIABLE: &str = "KRAFT_JOIN_TOKEN";

/// The token of `--join`. No error repeats the argument, which may be a damaged token.
pub(crate) fn read_token(source: Option<&str>) -> Result<Token, Failure> {
    let failed = |why: String| {
        Failure::usage("cannot read the token").because(why).next(format!(
            "pass the whole output of 'kraft storage token': --join FILE, --join - for standard \
             input, or --join with {VARIABLE}"
        ))
    };
    let text = match source {
        None => Ok(std::env::var(VARIABLE).map_err(|_| failed(format!("{VARIABLE} is not set")))?),
        Some(text) if Token::parse(text).is_some() => Ok(text.to_owned()),
        Some(path) => read_text(path.as_ref(), FileLimit::SETTINGS),
    };
    let text = text.map_err(|error| failed(format!("--join has no token and no file: {error}")))?;
    Token::parse(&text).ok_or_else(|| failed("the text is no token, or a part of one".to_owned()))
}

/// Writes the files of `peer.tls.*`.
pub async fn join(config: &NodeConfig, token: &Token) -> Result<(), Failure> {
    let failed = || Failure::new("cannot join the cluster");
    let (files, node) = (files::of(config)?, token.claims.name.node);
    if node != config.node_id {
        return Err(failed()
            .because(format!("the token is for node {node}, but node.id is {}", config.node_id))
            .next(format!(
                "make one with {:#}",
                command!("kraft storage token --node-id {}", config.node_id)
            )));
    }
    // The key is durable before the token is bound to it.
    let key = files::key_for_token(files, token.claims.id)?;
    let granted = issuing::join(token, &key).await.map_err(|error| failed().because(error))?;
    match files::read(&files.ca)? {
        None => files::write(&files.ca, granted.authorities.as_bytes(), PUBLIC)?,
        Some(known) if verified(granted.certificate.as_bytes(), &known).is_ok() => {}
        Some(_) => {
            return Err(failed()
                .because(format!("{} has another authority than the token", files.ca.display()))
                .next("if the token is for the right cluster, remove that file and run the command again"));
        }
    }
    files::write_identity(files, &key, &granted.certificate)
}

//! A session is kraft's own connection to PostgreSQL. It goes to the real address, so no fault hits it.

use std::io;
use std::time::Duration;

use kraft_output::{Failure, duration};
use kraft_platform::Connection;
use kraft_text::HostPort;
use kraft_tls::Settings;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, Error, NoTls, SimpleQueryMessage};

use super::login::{Encryption, Login};

const CONNECT_LIMIT: Duration = Duration::from_secs(30);
/// A client asks with this message whether the server has TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The text of a row must not depend on the settings of its database.
const SETTINGS: &str =
    "set timezone = 'UTC'; set statement_timeout = 0; set search_path = pg_catalog;
    set standard_conforming_strings = on; set default_transaction_read_only = off";

pub(super) struct Session(Client);

impl Session {
    /// Connects to a `database` on the server of the login. The server lists it under this `name`.
    pub(super) async fn open(
        login: &Login,
        database: &str,
        name: &str,
    ) -> Result<Session, Failure> {
        let Login { host, port, user, .. } = login;
        let mut config = Config::new();
        config.dbname(database).application_name(name).ssl_mode(SslMode::Disable);
        if let Some(user) = user {
            config.user(user);
        }
        if let Some(password) = &login.password {
            config.password(password);
        }
        let failed = format!("cannot connect to PostgreSQL at {host}:{port}");
        let connect = async {
            let stream = dial(login).await.map_err(|error| Failure::new(&failed).because(error))?;
            config.connect_raw(stream, NoTls).await.map_err(|error| refusal(&failed, &error))
        };
        let Ok(connected) = tokio::time::timeout(CONNECT_LIMIT, connect).await else {
            let why = format!("it has not answered within {}", duration(CONNECT_LIMIT));
            return Err(Failure::new(failed).because(why));
        };
        let (client, connection) = connected?;
        tokio::spawn(connection);
        let session = Session(client);
        session.run(SETTINGS, &failed).await?;
        Ok(session)
    }

    /// Connects to another database than the original if it may, as `createdb` does, because a
    /// session on the original keeps a second test from copying it.
    pub(super) async fn beside_original(login: &Login, name: &str) -> Result<Session, Failure> {
        let other = if login.database == "postgres" { "template1" } else { "postgres" };
        match Session::open(login, other, name).await {
            Ok(session) => Ok(session),
            Err(_) => Session::open(login, &login.database, name).await,
        }
    }

    /// Runs statements, and returns their rows as text. NULL is empty.
    pub(super) async fn rows(&self, statements: &str) -> Result<Vec<Vec<String>>, Error> {
        let mut rows = Vec::new();
        for message in self.0.simple_query(statements).await? {
            if let SimpleQueryMessage::Row(row) = message {
                let value = |index| row.get(index).unwrap_or_default().to_owned();
                rows.push((0..row.len()).map(value).collect());
            }
        }
        Ok(rows)
    }

    /// Does the same as [`Self::rows`], with an error that says what has `failed`.
    pub(super) async fn run(
        &self,
        statements: &str,
        failed: &str,
    ) -> Result<Vec<Vec<String>>, Failure> {
        self.rows(statements).await.map_err(|error| failure(failed, &error))
    }
}

async fn dial(login: &Login) -> io::Result<Connection> {
    let Login { host, port, encryption, .. } = login;
    let address = HostPort::new(host, *port).to_string();
    let mut stream = kraft_platform::connect_to(&address).await?;
    let settings = match encryption {
        Encryption::Never => return Ok(stream),
        Encryption::IfOffered | Encryption::Always => Ok(Settings::unverified()),
        Encryption::Verified { authorities, checks_name } => Settings::read(&|key| match key {
            "ssl.truststore.location" => authorities.clone(),
            "ssl.endpoint.identification.algorithm" if !checks_name => Some(String::new()),
            _ => None,
        }),
    };
    stream.write_all(&SSL_REQUEST).await?;
    match stream.read_u8().await? {
        b'S' => {
            let client = settings.and_then(kraft_tls::Client::new);
            let client = client
                .map_err(|invalid| io::Error::other(format!("sslrootcert: {}", invalid.why)))?;
            Ok(client.secure(host, stream).await?.0)
        }
        b'N' if *encryption == Encryption::IfOffered => Ok(stream),
        b'N' => Err(io::Error::other("sslmode asks for TLS, which the server does not offer")),
        _ => Err(io::Error::other("it does not answer as PostgreSQL does")),
    }
}

fn refusal(failed: &str, error: &Error) -> Failure {
    let logins = [SqlState::INVALID_PASSWORD, SqlState::INVALID_AUTHORIZATION_SPECIFICATION];
    if error.code().is_some_and(|code| !logins.contains(code)) {
        return failure(failed, error);
    }
    failure(failed, error).next("kraft takes the login from the variable, from those beside it such as DB_USER and DB_PASSWORD, or from PGUSER and PGPASSWORD")
}

pub(super) fn failure(failed: &str, error: &Error) -> Failure {
    let why = match (error.as_db_error(), std::error::Error::source(error)) {
        (Some(of_server), _) => of_server.message().to_owned(),
        (None, Some(source)) => format!("{error}: {source}"),
        (None, None) => error.to_string(),
    };
    Failure::new(failed).because(why)
}

pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub(super) fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

//! A client's first login at a listener with SASL, before anything else is read from it.
//!
//! Its requests are handled one after the other, within small limits. `kraft_model::access::login` decides
//! which requests a client may send, and when.

use std::io;
use std::rc::Rc;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use kraft_base::limits::{LOGIN_BYTES, LOGIN_TIME};
use kraft_base::secure::sasl::SessionError;
use kraft_model::access::login::{Input, Stage};
use proto_kafka::messages::{ApiVersionsRequest, SaslAuthenticateRequest, SaslHandshakeRequest};
use proto_kafka::protocol::Request;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::answer::AnswerError;
use super::api::Api;
use super::call::{Call, Context, Origin};
use super::handler::Handlers;
use super::request::{ClientRequest, RequestError};

/// Why a connection ended before its client had logged in.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginEnd {
    #[error("the connection failed")]
    Stream(#[from] io::Error),
    #[error("the client disconnected")]
    Closed,
    #[error("the client did not log in in time")]
    Slow,
    #[error("a message of {0} bytes is too long for a login; the limit is {1}")]
    Length(i32, usize),
    #[error("a request is invalid")]
    Request(#[from] RequestError),
    #[error("a request without a header")]
    NoHeader,
    #[error(transparent)]
    Session(#[from] SessionError),
    #[error(transparent)]
    Answer(#[from] AnswerError),
}

/// Serves the client until it has logged in, and returns the origin of its requests. `received` are bytes
/// that were already read from the stream, and afterwards those of the next request.
///
/// # Errors
/// Why the connection must be closed.
pub(crate) async fn log_in<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    received: &mut BytesMut,
    context: &Rc<Context>,
    handlers: Handlers,
) -> Result<Origin, LoginEnd> {
    let logged_in = exchange(stream, received, context, handlers).await;
    match &logged_in {
        Ok(()) | Err(LoginEnd::Stream(_) | LoginEnd::Closed | LoginEnd::Slow) => {}
        Err(cause) => context.session().refuse(cause).await,
    }
    logged_in?;
    context.logged_in().ok_or(LoginEnd::Closed)
}

async fn exchange<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    received: &mut BytesMut,
    context: &Rc<Context>,
    handlers: Handlers,
) -> Result<(), LoginEnd> {
    let login = async {
        while context.session().stage() != Stage::LoggedIn {
            let message = read(stream, received).await?;
            let answer = match context.session().stage() {
                Stage::LoggingIn { is_bare: true } => answer_bare(context, &message).await?,
                _ => answer_request(context, message, handlers).await?,
            };
            stream.write_all(&answer).await?;
            stream.flush().await?;
            context.session().check()?;
        }
        Ok(())
    };
    timeout(LOGIN_TIME, login).await.unwrap_or(Err(LoginEnd::Slow))
}

/// The next message without its length. The buffer grows as its bytes arrive.
async fn read(
    stream: &mut (impl AsyncRead + Unpin),
    received: &mut BytesMut,
) -> Result<Bytes, LoginEnd> {
    let mut needed = 4;
    loop {
        if let Some(length) = received.first_chunk() {
            let declared = i32::from_be_bytes(*length);
            let length = usize::try_from(declared).ok().filter(|&length| length <= LOGIN_BYTES);
            needed = 4 + length.ok_or(LoginEnd::Length(declared, LOGIN_BYTES))?;
        }
        if received.len() >= needed {
            received.advance(4);
            return Ok(received.split_to(needed - 4).freeze());
        }
        if stream.read_buf(received).await? == 0 {
            return Err(LoginEnd::Closed);
        }
    }
}

/// Clients that use the first version of SaslHandshake send the mechanism's messages without a header.
async fn answer_bare(context: &Rc<Context>, message: &[u8]) -> Result<Bytes, LoginEnd> {
    context.receive(Input::BareMessage)?;
    let answer = context.authenticate(message).await?.message.into_bytes();
    let length = i32::try_from(answer.len()).map_err(|_| AnswerError::TooLong(answer.len()))?;
    Ok([&length.to_be_bytes()[..], &answer].concat().into())
}

async fn answer_request(
    context: &Rc<Context>,
    mut message: Bytes,
    handlers: Handlers,
) -> Result<Bytes, LoginEnd> {
    context.receive(input(&message).ok_or(LoginEnd::NoHeader)?)?;
    let request = ClientRequest::read(&message)?;
    let client_id = request.client_id(&message, false);
    let memory = context.memory.request();
    let call = Call::new(Rc::clone(context), request.header, client_id, memory);
    let asked = handlers.prepare(&request, &mut message, call)?;
    let slots = Arc::new(Semaphore::new(1));
    // The semaphore is never closed.
    let Ok(slot) = slots.acquire_owned().await else { return Err(LoginEnd::Closed) };
    let (answer, _slot) = (asked.answer)(None, slot).await;
    let mut frame = answer.frame?;
    Ok(frame.copy_to_bytes(frame.remaining()))
}

/// The meaning of a request for a login.
pub(crate) fn input(request: &[u8]) -> Option<Input> {
    let &[k0, k1, v0, v1] = request.first_chunk()?;
    let version = i16::from_be_bytes([v0, v1]);
    Some(match i16::from_be_bytes([k0, k1]) {
        ApiVersionsRequest::KEY => {
            Input::ApiVersions { is_supported: ApiVersionsRequest::SERVED.contains(&version) }
        }
        SaslHandshakeRequest::KEY => Input::SaslHandshake { version },
        SaslAuthenticateRequest::KEY => Input::SaslAuthenticate,
        _ => Input::OtherRequest,
    })
}
